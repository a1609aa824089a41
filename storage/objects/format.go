package objects

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// The prefixes of object keys.
const (
	Chunks  = "chunks/"
	Backups = "backups/"
	Packs   = "packs/"
)

// Name identifies an object, or a member of a pack. Each upload has its own generation, so no
// object is overwritten and a late delete cannot hit a newer copy.
type Name struct {
	ID         honeyant.ChunkID
	Generation honeyant.Generation
}

// Outside packs, a generation is a random number followed by the chunk's length.
const (
	randomBits = 30
	lengthBits = 23
)

func newName(id honeyant.ChunkID, length int) Name {
	return Name{id, rand.N[honeyant.Generation](1<<randomBits)<<lengthBits | honeyant.Generation(length)}
}

// Length returns the chunk's length, or 0 if it is packed: only the pack's index tells it then.
func (n Name) Length() int {
	if n.Packed() {
		return 0
	}
	return int(n.Generation & (1<<lengthBits - 1))
}

// Key returns the key of the object that holds n. All members of a pack have the same.
func (n Name) Key() string {
	if n.Packed() {
		return fmt.Sprintf("%s%08x-%016x", Packs, n.ID.Incarnation(), uint64(n.Generation))
	}
	prefix := Chunks
	if n.ID.IsBackup() {
		prefix = Backups
	}
	return fmt.Sprintf("%s%s-%014x", prefix, n.ID, uint64(n.Generation))
}

// ParseKey is the reverse of Name.Key. ok is false for a foreign key.
func ParseKey(key string) (n Name, ok bool) {
	id, generation, _ := strings.Cut(path.Base(key), "-")
	if strings.HasPrefix(key, Packs) {
		incarnation, _ := strconv.ParseUint(id, 16, 32)
		n.ID = honeyant.NewChunkID(uint32(incarnation), 0, 0)
	} else {
		n.ID, _ = honeyant.ParseChunkID(id)
	}
	number, _ := strconv.ParseUint(generation, 16, 64)
	n.Generation = honeyant.Generation(number)
	return n, n.Key() == key
}

// The bytes that encoding adds to each frame.
const (
	plainOverhead  = 4       // CRC
	sealedOverhead = 12 + 16 // nonce and tag
)

// overhead returns the bytes added to each frame of an object. Backups are always encrypted,
// because they contain the small files of every directory.
func (s *Store) overhead(n Name) int {
	if s.o.Plain && !n.ID.IsBackup() {
		return plainOverhead
	}
	return sealedOverhead
}

// size returns the length of an object that is no pack.
func (s *Store) size(n Name) int { return s.encodedSize(n, n.Length()) }

func (s *Store) encodedSize(n Name, length int) int {
	return length + chunk.Frames(uint32(length))*s.overhead(n)
}

// whole reports whether the size of an object agrees with its name.
func (s *Store) whole(n Name, size int64) bool {
	if n.Packed() {
		return size > int64(indexSize(1)) && size <= int64(largestPack) && padded(n, int(size)) == int(size)
	}
	return size == int64(s.size(n))
}

// codec encodes the frames of one chunk.
type codec struct {
	id   honeyant.ChunkID
	aead cipher.AEAD // nil: not encrypted
}

func (s *Store) codec(n Name) (c codec, err error) {
	if c.id = n.ID; s.overhead(n) == plainOverhead {
		return c, nil
	}
	if n.Packed() {
		return s.sealer(n.Key() + "/" + n.ID.String())
	}
	return s.sealer(n.Key())
}

// sealer returns a codec that encrypts with a key of its own for each info.
func (s *Store) sealer(info string) (c codec, err error) {
	key, err := hkdf.Expand(sha256.New, s.o.Key, info, 32)
	if err != nil {
		return c, err
	}
	block, err := aes.NewCipher(key)
	if err == nil {
		c.aead, err = cipher.NewGCMWithRandomNonce(block)
	}
	return c, err
}

// encode appends a frame to dst.
func (c codec) encode(dst []byte, frame int, data []byte) []byte {
	if c.aead != nil {
		return c.aead.Seal(dst, nil, data, []byte{byte(frame)})
	}
	return binary.BigEndian.AppendUint32(append(dst, data...), chunk.FrameCRC(c.id, uint32(frame), data))
}

// decode verifies a frame and decodes it in place.
func (c codec) decode(frame int, stored []byte) (data []byte, ok bool) {
	if c.aead != nil {
		data, err := c.aead.Open(stored[:0], nil, stored, []byte{byte(frame)})
		return data, err == nil
	}
	data = stored[:len(stored)-plainOverhead]
	return data, chunk.FrameCRC(c.id, uint32(frame), data) == binary.BigEndian.Uint32(stored[len(data):])
}
