package record

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/honeyant/honeyant/internal/kv"
)

// A key of the trash's index may have a path in it, and so be longer than kv.MaxKey. Such a key is
// stored in pieces. Each lies under the hash of what precedes it, so the pieces form a sorted tree.
// The last one has the value. The others end with the hash of the whole key: no two keys share a
// record, and a change needs no read.

const (
	trashPiece = 'x' // hash of the key so far, piece, hash of the whole key unless it ends here
	pieceSize  = 896
	volumeHead = TrashIndexHead - 1 // table and volume, which belong to no piece
)

// LongTrashKey reports whether a key is stored in pieces.
func LongTrashKey(key []byte) bool { return len(key) > kv.MaxKey && key[0] == TabTrashIndex }

// piecesAfter returns the prefix of the pieces that continue the start of a key.
func piecesAfter(start []byte) []byte {
	hash := sha256.Sum256(start)
	return slices.Concat(start[:volumeHead], []byte{trashPiece}, hash[:])
}

// TrashPieces returns a change as it is stored. The last piece has the value.
func TrashPieces(ch kv.Change) []kv.Change {
	if !LongTrashKey(ch.Key) {
		return []kv.Change{ch}
	}
	var pieces []kv.Change
	whole := sha256.Sum256(ch.Key)
	at := volumeHead
	for ; len(ch.Key)-at > pieceSize; at += pieceSize {
		key := slices.Concat(piecesAfter(ch.Key[:at]), ch.Key[at:at+pieceSize], whole[:])
		pieces = append(pieces, kv.Change{Key: key, Delete: ch.Delete})
	}
	ch.Key = StoredTrashKey(ch.Key)
	return append(pieces, ch)
}

// StoredTrashKey returns the key under which the value of a key of the index is stored.
func StoredTrashKey(key []byte) []byte {
	if !LongTrashKey(key) {
		return key
	}
	last := volumeHead + (len(key)-volumeHead-1)/pieceSize*pieceSize
	return append(piecesAfter(key[:last]), key[last:]...)
}

// ScanTrashIndex is db.Scan over one kind of one volume's index, with long keys put together.
func ScanTrashIndex(db kv.Reader, lower, upper []byte, fn func(key, value []byte) bool) error {
	for bytes.Compare(lower, upper) < 0 {
		long, value, err := nextLongKey(db, lower[:volumeHead], lower[volumeHead:])
		if err != nil {
			return err
		}
		if long == nil || bytes.Compare(long, upper) >= 0 {
			return db.Scan(lower, upper, fn)
		}
		more := true
		err = db.Scan(lower, long, func(k, v []byte) bool {
			more = fn(k, v)
			return more
		})
		if err != nil || !more || !fn(long, value) {
			return err
		}
		lower = append(long, 0)
	}
	return nil
}

// nextLongKey returns the first long key that begins with start and whose rest is not below least,
// or nil. start ends where a piece ends.
func nextLongKey(db kv.Reader, start, least []byte) (key, value []byte, err error) {
	prefix := piecesAfter(start)
	from := slices.Concat(prefix, least[:min(len(least), pieceSize)])
	if len(least) > pieceSize { // a key that ends with this piece is too low
		from = append(from, 0)
	}
	for {
		var piece []byte
		err = db.Scan(from, kv.PrefixEnd(prefix), func(k, v []byte) bool {
			piece, value = bytes.Clone(k[len(prefix):]), bytes.Clone(v)
			return false
		})
		if err != nil || len(piece) == 0 {
			return nil, nil, err
		}
		if len(piece) <= pieceSize {
			return slices.Concat(start, piece), value, nil
		}
		piece = piece[:pieceSize]
		rest, bounded := bytes.CutPrefix(least, piece)
		if !bounded {
			rest = nil
		}
		key, value, err = nextLongKey(db, slices.Concat(start, piece), rest)
		if err != nil || key != nil {
			return key, value, err
		}
		from = kv.PrefixEnd(slices.Concat(prefix, piece))
	}
}
