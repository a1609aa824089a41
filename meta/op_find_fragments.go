package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// FindFragments scans part of the volume's extents, and stops after the first range of a file that
// is worth rewriting as one chunk. Only the leader runs it.
type FindFragments struct {
	Volume honeyant.VolumeID
	From   record.DataID // with Offset, the position at which the scan starts
	Offset uint64
	// Movable adds the chunks, and leaves out the fragments that must stay. That costs far more
	// than the scan.
	Movable bool
	// Marked limits the scan to the marked windows, from level 4 on.
	Marked bool
}

// A range has the fragments that begin in one aligned window of a file. Its rewrite must remove
// leastGain extents, and one for every bytesPerGain that it copies. So random writes of 8 KiB cause
// at most 8 times their bytes in copies.
const (
	fragmentWindow = 2 << 20
	fragmentBelow  = 256 << 10 // longer extents stay where they are
	maxFragments   = 512       // of a range; each may empty a chunk, which changes five keys
	leastGain      = 16
	bytesPerGain   = 32 << 10
	marksAtOnce    = 128 // windows in one scan
)

// Code implements Op.
func (*FindFragments) Code() Code { return CodeFindFragments }

func (*FindFragments) newReply() *FragmentsReply { return new(FragmentsReply) }

// Fields implements Op.
func (o *FindFragments) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.From)
	wire.Uint(c, &o.Offset)
	c.Bool(&o.Movable)
	if c.Since(feature.Uses) {
		c.Bool(&o.Marked)
	}
}

func (o *FindFragments) eval(tx *Tx) (Reply, error) {
	r := &FragmentsReply{}
	if o.Marked {
		o.scanMarked(tx, r)
	} else {
		o.scan(tx, r, record.ExtentKey(o.Volume, o.From, o.Offset), record.DataKey(record.TabExtent, o.Volume, record.SavedData))
	}
	if o.Movable && r.Worthwhile() {
		o.keepMovable(tx, r)
	}
	if !r.Worthwhile() || tx.queued(o.Volume, r.Found[0].Data) {
		r.Found, r.Chunks = nil, nil
	}
	return r, tx.err
}

// scanMarked is scan for the marked windows. It lists those that it has come to the end of.
func (o *FindFragments) scanMarked(tx *Tx, r *FragmentsReply) {
	var marks []WindowMark
	from := (&PlacedExtent{Data: o.From, Offset: o.Offset}).Window()
	tx.scan(record.WindowKey(o.Volume, from.Data, from.Offset), kv.PrefixEnd(record.VolumeKey(record.TabWindows, o.Volume, 0)), func(k, value []byte) bool {
		version, _ := binary.Uvarint(value)
		marks = append(marks, WindowMark{Window{record.DataID(binary.BigEndian.Uint64(k[5:])), binary.BigEndian.Uint64(k[13:])}, version})
		return len(marks) <= marksAtOnce
	})
	seen := 0
	for n, m := range marks {
		start := m.Offset
		if m.Window == from {
			start = o.Offset
		}
		if n == marksAtOnce || seen >= maxFindSeen {
			r.EOF, r.Next, r.Offset = false, m.Data, start
			return
		}
		seen += o.scan(tx, r, record.ExtentKey(o.Volume, m.Data, start), record.ExtentKey(o.Volume, m.Data, m.Offset+fragmentWindow))
		if r.Worthwhile() {
			r.EOF, r.Next, r.Offset = false, m.Data, r.Found[len(r.Found)-1].Offset+1
		}
		if !r.EOF {
			return
		}
		if r.Found = nil; !tx.queued(o.Volume, m.Data) {
			r.Passed = append(r.Passed, m)
		}
	}
	r.EOF = true
}

// scan leaves in r the first range between two keys that is worthwhile, or else the last one that
// it has seen. It returns how many extents it has read.
func (o *FindFragments) scan(tx *Tx, r *FragmentsReply, lower, upper []byte) (seen int) {
	r.EOF = true
	var first PlacedExtent // of the current range
	err := tx.reader().Scan(lower, upper, func(k, value []byte) bool {
		data, offset := record.DataID(binary.BigEndian.Uint64(k[5:])), binary.BigEndian.Uint64(k[13:])
		if data != first.Data || offset/fragmentWindow != first.Offset/fragmentWindow || len(r.Found) == maxFragments {
			if seen >= maxFindSeen || r.Worthwhile() {
				r.EOF, r.Next, r.Offset = false, data, offset
				return false
			}
			r.Found, first = r.Found[:0], PlacedExtent{Data: data, Offset: offset}
		}
		seen++
		var e record.Extent
		if err := wire.Unmarshal(value, e.Fields); err != nil {
			tx.fail(honeyant.E("meta.FindFragments", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		if e.Inline == nil && e.Length < fragmentBelow {
			r.Found = append(r.Found, PlacedExtent{Data: data, Offset: offset, Length: e.Length, Chunk: e.Chunk, ChunkOffset: e.ChunkOffset})
		}
		return true
	})
	tx.fail(err)
	return seen
}

// keepMovable adds the fragments' chunks and policy to the reply. It drops the fragments of chunks
// that are cold, that have another policy, or that snapshots or clones share. Copying shared bytes
// would take more space.
func (o *FindFragments) keepMovable(tx *Tx, r *FragmentsReply) {
	movable := map[honeyant.ChunkID]bool{}
	kept := r.Found[:0]
	for _, e := range r.Found {
		if _, judged := movable[e.Chunk]; !judged {
			movable[e.Chunk] = o.addChunk(tx, r, e.Chunk)
		}
		if movable[e.Chunk] {
			kept = append(kept, e)
		}
	}
	r.Found = kept
}

func (o *FindFragments) addChunk(tx *Tx, r *FragmentsReply, id honeyant.ChunkID) bool {
	var c record.Chunk
	if !tx.load(record.ChunkKey(record.TabChunk, o.Volume, id), c.Fields) || c.Cold || c.Overlaps() {
		return false
	}
	policies := tx.policies(o.Volume).resolve(c.Policies())
	if len(policies) != 1 || len(r.Chunks) > 0 && policies[0].at != r.PolicyAt {
		return false
	}
	ref, _ := tx.chunks(o.Volume).ref(id)
	r.Chunks, r.PolicyAt, r.Policy = append(r.Chunks, ref), policies[0].at, policies[0].Policy
	return true
}

// FragmentsReply holds the fragments of one range in the order of their file, or none.
type FragmentsReply struct {
	FoundReply
	Chunks   []honeyant.ChunkRef
	PolicyAt honeyant.Ino
	Policy   honeyant.Policy
	Passed   []WindowMark // with Marked: the windows before that range
}

// Fields implements Reply.
func (r *FragmentsReply) Fields(c *wire.Codec) {
	r.FoundReply.Fields(c)
	wire.Slice(c, &r.Chunks, maxFragments, wire.ChunkRef)
	wire.Uint(c, &r.PolicyAt)
	wire.Policy(c, &r.Policy)
	if c.Since(feature.Uses) {
		wire.Slice(c, &r.Passed, MaxWindows, windowMark)
	}
}

// Worthwhile reports whether the fragments merge into far fewer.
func (r *FragmentsReply) Worthwhile() bool {
	gain, bytes := 0, 0
	for n, e := range r.Found {
		if n > 0 && r.Found[n-1].Offset+uint64(r.Found[n-1].Length) == e.Offset {
			gain++
		}
		bytes += int(e.Length)
	}
	return gain >= leastGain && bytes <= gain*bytesPerGain
}
