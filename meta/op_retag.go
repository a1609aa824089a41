package meta

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Retag does one step of applying a policy to a tree: it updates PolicyAt in the inodes and chunks
// below Ino. After is the cursor from the previous step, and empty at first. Only the leader runs
// it.
type Retag struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	After  []byte
	Limit  uint32
	GiveUp bool // only remove the tree from the queue
}

// Code implements Op.
func (*Retag) Code() Code { return CodeRetag }

func (*Retag) newReply() *RetagReply { return new(RetagReply) }

// Fields implements Op.
func (o *Retag) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	c.Bytes(&o.After, maxRetagCursor)
	wire.Uint(c, &o.Limit)
	c.Bool(&o.GiveUp)
}

func (o *Retag) eval(tx *Tx) (Reply, error) {
	const op = "meta.Retag"
	if o.GiveUp {
		tx.policies(o.Volume).retagged(o.Ino, o.After, nil)
		return &RetagReply{}, nil
	}
	if o.Ino == allPolicies {
		return inheritanceIn(tx, o.Volume).step(o.After), nil
	}
	w := &retagging{tx: tx, op: o, left: int(o.Limit)}
	if w.left == 0 || w.left > maxRetag {
		w.left = maxRetag
	}
	if err := wire.Unmarshal(o.After, w.fields); len(o.After) > 0 && err != nil {
		return nil, honeyant.E(op, honeyant.Invalid, "cursor", err)
	}
	if len(w.stack) == 0 {
		w.stack = []retagLevel{{Ino: max(o.Ino, honeyant.RootIno)}}
	}
	for len(w.stack) > 0 && w.left > 0 && !tx.large() {
		if err := w.step(op); err != nil {
			return nil, err
		}
	}
	reply := &RetagReply{Changed: w.changed}
	if len(w.stack) > 0 {
		reply.Next = tx.encode(w.fields)
		if len(reply.Next) > maxRetagCursor {
			return nil, honeyant.E(op, honeyant.Loop, record.InoString(o.Ino), fmt.Errorf("directories nested too deep"))
		}
	}
	tx.policies(o.Volume).retagged(o.Ino, o.After, reply.Next)
	return reply, nil
}

const (
	maxRetag       = 700     // steps of one Retag: an inode, a directory entry or a chunk
	maxRetagCursor = 1 << 16 // bytes
)

// A retagging is a depth-first walk of a tree. Its stack is the cursor.
type retagging struct {
	tx      *Tx
	op      *Retag
	stack   []retagLevel
	left    int
	changed uint32
}

// retagLevel is a position in the walk. For a directory, Next is the last cookie done. For a file,
// it is the offset up to which the chunks are done.
type retagLevel struct {
	Ino  honeyant.Ino
	Next uint64
}

func (w *retagging) fields(c *wire.Codec) {
	wire.Slice(c, &w.stack, 1<<14, func(c *wire.Codec, l *retagLevel) {
		wire.Uint(c, &l.Ino)
		wire.Uint(c, &l.Next)
	})
}

// step works on the deepest level.
func (w *retagging) step(op string) error {
	w.left--
	level := &w.stack[len(w.stack)-1]
	if level.Ino == allInodes {
		w.nextInode(level)
		return nil
	}
	var i record.Inode
	if !w.tx.load(record.InoKey(record.TabInode, w.op.Volume, level.Ino), i.Fields) {
		if len(w.stack) == 1 && w.tx.Level >= feature.Tags {
			w.pop() // whatever was below has gone or moved
			return w.tx.err
		}
		if len(w.stack) == 1 {
			return honeyant.E(op, honeyant.Stale, record.InoString(level.Ino), w.tx.err)
		}
		w.pop() // deleted meanwhile
		return nil
	}
	switch {
	case i.Attr.IsDir():
		w.directory(level, &i)
		return nil
	case i.Attr.IsFile() && w.tx.Level >= feature.Tags:
		next, seen, changed := w.tx.policies(w.op.Volume).retagExtents(&i, level.Next, max(w.left, 1))
		w.left, w.changed = w.left-seen, w.changed+uint32(changed)
		if level.Next = next; next != 0 {
			return w.tx.err
		}
	case i.Attr.IsFile():
		return w.file(level, &i)
	}
	w.pop()
	return nil
}

// allInodes is where a Retag begins that goes through the inodes by their numbers, so that no
// rename hides one from it. It runs once, when level 3 comes: until then a file or chunk had the
// policy of only one of its users. It sorts last in the queue, so other trees do not wait for it.
const allInodes = honeyant.Ino(math.MaxUint64)

// nextInode goes down into the inode after level.Next.
func (w *retagging) nextInode(level *retagLevel) {
	v, ino := w.op.Volume, honeyant.Ino(0)
	w.tx.scan(record.InoKey(record.TabInode, v, honeyant.Ino(level.Next+1)), record.InoKey(record.TabInode, v, allInodes), func(k, _ []byte) bool {
		ino = honeyant.Ino(binary.BigEndian.Uint64(k[5:]))
		return false
	})
	if ino == 0 {
		w.pop()
		return
	}
	level.Next = uint64(ino)
	w.stack = append(w.stack, retagLevel{Ino: ino})
}

func (w *retagging) pop() { w.stack = w.stack[:len(w.stack)-1] }

// directory retags the entries with the next cookie, and pushes those that have entries or data. It
// handles one cookie at a time, so that the walk can pause between any two.
func (w *retagging) directory(level *retagLevel, dir *record.Inode) {
	type entry struct {
		record.Dentry
		name string
	}
	var below []entry
	cookie := uint64(0)
	w.tx.scan(record.DentryFrom(w.op.Volume, level.Ino, level.Next+1), record.InoKey(record.TabDentry, w.op.Volume, level.Ino+1), func(k, value []byte) bool {
		hash, name := record.SplitDentry(k)
		if cookie != 0 && hash != cookie {
			return false
		}
		cookie = hash
		var d record.Dentry
		if err := wire.Unmarshal(value, d.Fields); err != nil {
			w.tx.fail(honeyant.E("meta.Retag", honeyant.Corrupt, record.KeyString(k), err))
		}
		below = append(below, entry{d, name})
		return true
	})
	if cookie == 0 {
		w.pop()
		return
	}
	level.Next = cookie
	for _, e := range below {
		var i record.Inode
		ino := e.Ino
		if !w.tx.load(record.InoKey(record.TabInode, w.op.Volume, ino), i.Fields) {
			continue
		}
		w.left--
		if i.PolicyAt == ino || ino.InSnapshot() {
			continue // it has its own policy, or keeps that of its original place
		}
		if e.Tag.Or(i.PolicyAt)[0] != dir.PolicyAt {
			w.retagName(dir, e.name, &i)
		} else if w.op.Ino == allInodes {
			continue // it has a turn of its own
		}
		if i.Attr.IsDir() || i.Attr.IsFile() && i.Covered > 0 {
			w.stack = append(w.stack, retagLevel{Ino: ino})
		}
	}
}

// retagName gives a name the policy of its directory.
func (w *retagging) retagName(dir *record.Inode, name string, i *record.Inode) {
	tx, v := w.tx, w.op.Volume
	if tx.Level < feature.Tags || i.Attr.IsDir() {
		i.PolicyAt = dir.PolicyAt
	} else {
		if i.Names != "" {
			tx.policies(v).untagName(dir.Attr.Ino, name, i)
			tx.putEntry(v, dir.Attr.Ino, name, &i.Attr)
		}
		tx.policies(v).tagName(dir, name, i)
	}
	tx.putInode(v, i)
	w.changed++
}

// file applies a file's policy to its chunks, below level 3.
func (w *retagging) file(level *retagLevel, i *record.Inode) error {
	var chunks []honeyant.ChunkID
	done := true
	w.tx.scanExtents(w.op.Volume, i.Data, level.Next, ^uint64(0), func(p record.PlacedExtent) bool {
		if len(chunks) >= max(w.left, 1) {
			level.Next, done = p.Offset, false
			return false
		}
		if p.Inline == nil && (len(chunks) == 0 || chunks[len(chunks)-1] != p.Chunk) {
			chunks = append(chunks, p.Chunk)
		}
		return true
	})
	for _, id := range chunks {
		w.left--
		k := record.ChunkKey(record.TabChunk, w.op.Volume, id)
		var r record.Chunk
		if !w.tx.load(k, r.Fields) {
			continue
		}
		if r.PolicyAt != i.PolicyAt {
			r.PolicyAt = i.PolicyAt
			w.tx.store(k, r.Fields)
			w.changed++
		}
		w.tx.chunks(w.op.Volume).judgeShort(id, &r) // the policy itself may have changed
	}
	if done {
		w.pop()
	}
	return w.tx.err
}

// RetagReply reports the progress of a Retag.
type RetagReply struct {
	Next    []byte // empty: done
	Changed uint32
}

// Fields implements Reply.
func (r *RetagReply) Fields(c *wire.Codec) {
	c.Bytes(&r.Next, maxRetagCursor)
	wire.Uint(c, &r.Changed)
}
