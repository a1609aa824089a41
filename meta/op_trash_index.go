package meta

import (
	"cmp"
	"encoding/binary"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// IndexTrash adds the next entries of the trash to its index. A deletion only appends to the log,
// so that it stays cheap. Only the leader runs it, from level 4 on.
type IndexTrash struct {
	Volume honeyant.VolumeID
}

// Code implements Op.
func (*IndexTrash) Code() Code { return CodeIndexTrash }

func (*IndexTrash) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *IndexTrash) Fields(c *wire.Codec) { wire.Uint(c, &o.Volume) }

func (o *IndexTrash) eval(tx *Tx) (Reply, error) {
	var s record.Trash
	if err := NeedLevel(tx.Level, feature.TrashIndex); err != nil || !tx.load(record.TrashKey(o.Volume), s.Fields) {
		return &MoreReply{}, err
	}
	x, ids := trashIndex{tx, o.Volume}, []uint64{}
	tx.scan(record.DeletedKey(o.Volume, s.Index.Last+1), kv.PrefixEnd(record.VolumeKey(record.TabDeleted, o.Volume, 0)), func(k, _ []byte) bool {
		ids = append(ids, binary.BigEndian.Uint64(k[5:]))
		return len(ids) <= MaxTrashBatch
	})
	s.Index.On, s.Index.Last = true, s.Last
	for n, id := range ids {
		if n == MaxTrashBatch || tx.large() {
			s.Index.Last = id - 1
			break
		}
		var d record.Deleted
		if !beginItem(tx, itemTrashEntry, id) || !tx.load(record.DeletedKey(o.Volume, id), d.Fields) {
			continue
		}
		x.add(id, &d)
		s.Index.Add(&d, 1)
		if beginItem(tx, itemTrashNotes, id) { // a damaged note must not hide the entry
			x.addNotes(id, &d)
		}
	}
	tx.store(record.TrashKey(o.Volume), s.Fields)
	return &MoreReply{More: s.Index.Last < s.Last}, nil
}

// trashIndex changes the index of a volume's trash.
type trashIndex inVolume

// change takes a key of any length, as do put, store and del.
func (x trashIndex) change(ch kv.Change) {
	for _, piece := range record.TrashPieces(ch) {
		x.tx.change(piece)
	}
}

func (x trashIndex) put(key, value []byte) { x.change(kv.Change{Key: key, Value: value}) }

func (x trashIndex) store(key []byte, fields func(*wire.Codec)) {
	x.put(key, x.tx.encode(fields))
}

func (x trashIndex) del(key []byte) { x.change(kv.Change{Key: key, Delete: true}) }

func (x trashIndex) keysOf(id uint64, d *record.Deleted) (byPath, byExpiry []byte) {
	return record.TrashIndexKey(x.v, record.TrashByPath, record.Numbered(d.Path, id)),
		record.TrashIndexKey(x.v, record.TrashByExpiry, record.Number(d.Expires)+record.Number(id))
}

func (x trashIndex) add(id uint64, d *record.Deleted) {
	byPath, byExpiry := x.keysOf(id, d)
	owners := d.Owners()
	x.store(byPath, owners.Fields)
	x.put(byExpiry, nil)
}

func (x trashIndex) addNotes(id uint64, d *record.Deleted) {
	if d.Link {
		x.note(record.NoteLink, record.Number(d.Ino), d.Expires, func(*record.TrashNote) {})
	}
	if d.Origin == nil {
		return
	}
	if d.IsDir() { // from now on its entries move with the directory above it
		x.forget(record.NotePlace, record.Number(d.Ino)+d.Path)
	}
	if dir := path.Dir(d.Path); dir != "/" {
		x.note(record.NotePlace, record.Number(d.Origin.Parent)+dir, d.Expires, func(n *record.TrashNote) { n.ID = id })
	}
}

func (x trashIndex) remove(s *record.Trash, id uint64, d *record.Deleted) {
	if id <= s.Index.Last {
		byPath, byExpiry := x.keysOf(id, d)
		x.del(byPath)
		x.del(byExpiry)
		s.Index.Add(d, -1)
	}
}

// note makes or changes a note, which then stays at least until expires.
func (x trashIndex) note(kind byte, rest string, expires int64, change func(*record.TrashNote)) {
	var n record.TrashNote
	key := record.TrashIndexKey(x.v, kind, rest)
	if !x.tx.load(record.StoredTrashKey(key), n.Fields) {
		n.Due = expires
		x.put(x.dueKey(n.Due, kind, rest), nil)
	}
	n.Expires = max(n.Expires, expires)
	change(&n)
	x.store(key, n.Fields)
}

func (x trashIndex) dueKey(due int64, kind byte, rest string) []byte {
	return record.TrashIndexKey(x.v, record.TrashDue, record.Number(due)+string(rune(kind))+rest)
}

// forget removes a note, and returns what it said.
func (x trashIndex) forget(kind byte, rest string) (n record.TrashNote, found bool) {
	key := record.TrashIndexKey(x.v, kind, rest)
	if found = x.tx.load(record.StoredTrashKey(key), n.Fields); found {
		x.del(key)
		x.del(x.dueKey(n.Due, kind, rest))
	}
	return n, found
}

// restored tells the further names of a file which number it has now.
func (x trashIndex) restored(d *record.Deleted, ino honeyant.Ino) {
	if x.tx.has(record.TrashIndexKey(x.v, record.NoteLink, record.Number(d.Ino))) {
		x.note(record.NoteLink, record.Number(d.Ino), d.Expires, func(n *record.TrashNote) { n.Ino = ino })
	}
}

// lossGap is the pause between two deletions after which a note of a loss counts anew, so that it
// does not charge an earlier deletion's files to a later one.
const lossGap = 30 * time.Second

// lose notes that the trash lacks an entry which has not expired.
func (x trashIndex) lose(s *record.Trash, d *record.Deleted, why record.Early) {
	if x.tx.Level < feature.TrashIndex || why == 0 || d.Expires <= x.tx.Now.Sec {
		return
	}
	if why != record.EarlyUnfit { // which says nothing about space
		s.EarlyAt, s.EarlyWhy = x.tx.Now.Sec, why
	}
	dir, at := path.Dir(d.Path), d.At.Std().UnixNano()
	if d.IsDir() {
		dir = d.Path
	}
	x.tx.noteLoss(record.Loss{Kind: record.LossTrash, Path: dir, Bytes: d.Size, Detail: why.Cause()})
	x.note(record.NoteLoss, record.Numbered(strings.TrimSuffix(dir, "/")+"/", uint64(d.UID)), d.Expires, func(n *record.TrashNote) {
		if n.Files == 0 {
			n.First = at
		}
		if at > n.Last+int64(lossGap) {
			n.Files = 0
		}
		n.First, n.Last, n.Files, n.ParentUID = min(n.First, at), max(n.Last, at), n.Files+1, d.Owners().ParentUID
	})
}

// SweepTrash deletes the notes that have expired, in order, as many as fit in one operation. Only
// the leader runs it, from level 4 on.
type SweepTrash struct {
	Volume honeyant.VolumeID
	Now    int64    // Unix seconds
	Due    []string // the rests of keys of the kind record.TrashDue; at most MaxTrashBatch
}

// Code implements Op.
func (*SweepTrash) Code() Code { return CodeSweepTrash }

func (*SweepTrash) newReply() *PurgedReply { return new(PurgedReply) }

// Fields implements Op.
func (o *SweepTrash) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Int(c, &o.Now)
	wire.Slice(c, &o.Due, MaxTrashBatch, func(c *wire.Codec, due *string) { c.String(due, record.MaxTrashKey) })
}

func (o *SweepTrash) eval(tx *Tx) (Reply, error) {
	x, r := trashIndex{tx, o.Volume}, &PurgedReply{}
	for ; int(r.Done) < len(o.Due) && !tx.large(); r.Done++ {
		due := o.Due[r.Done]
		if len(due) < 9 || !beginItem(tx, itemTrashDue, binary.BigEndian.Uint64([]byte(due[:8]))) {
			continue
		}
		x.del(record.TrashIndexKey(o.Volume, record.TrashDue, due))
		if old, found := x.forget(due[8], due[9:]); found && old.Expires > o.Now {
			x.note(due[8], due[9:], old.Expires, func(n *record.TrashNote) { *n, n.Due = old, old.Expires })
		}
	}
	return r, cmp.Or(NeedLevel(tx.Level, feature.TrashIndex), tx.err)
}

// MarkRestore notes that a restore has begun, so that it can be finished after an interruption.
// Only the leader runs it, from level 4 on.
type MarkRestore struct {
	Volume honeyant.VolumeID
	Rest   string           // of its key, which has the kind record.NoteRestore
	Note   record.TrashNote // zero: the restore has ended
}

// Code implements Op.
func (*MarkRestore) Code() Code { return CodeMarkRestore }

func (*MarkRestore) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *MarkRestore) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	c.String(&o.Rest, record.MaxTrashKey)
	o.Note.Fields(c)
}

func (o *MarkRestore) eval(tx *Tx) (Reply, error) {
	if max(len(o.Rest)+record.TrashIndexHead+9, len(o.Note.Asked), len(o.Note.To)) > record.MaxTrashKey {
		return nil, honeyant.E("meta.MarkRestore", honeyant.NameTooLong, o.Note.To, nil)
	}
	x := trashIndex{tx, o.Volume}
	if x.forget(record.NoteRestore, o.Rest); o.Note.Expires != 0 {
		x.note(record.NoteRestore, o.Rest, o.Note.Expires, func(n *record.TrashNote) { *n, n.Due = o.Note, o.Note.Expires })
	}
	return &Done{}, NeedLevel(tx.Level, feature.TrashIndex)
}
