package meta

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// MeasureChunks finds out how many bytes of shared chunks nothing needs, and how many only
// snapshots need. Counting cannot tell that, because extents overlap. It works through the first of
// Chunks, and says how many. Only the leader runs it, from level 4 on.
type MeasureChunks struct {
	Volume honeyant.VolumeID
	Chunks []honeyant.ChunkID // at most MaxMeasured
}

// MaxMeasured bounds the chunks of one MeasureChunks.
const MaxMeasured = 256

const (
	maxMeasuredUses = 1 << 16 // of one chunk; one with more is judged by its counts
	maxMarks        = 1024    // windows that one chunk marks
)

// Code implements Op.
func (*MeasureChunks) Code() Code { return CodeMeasureChunks }

func (*MeasureChunks) newReply() *MeasureReply { return new(MeasureReply) }

// Fields implements Op.
func (o *MeasureChunks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.Chunks, MaxMeasured, wire.Chunk)
}

func (o *MeasureChunks) eval(tx *Tx) (Reply, error) {
	if !indexed(tx) {
		return nil, honeyant.E("meta.MeasureChunks", honeyant.Unsupported, "format level", nil)
	}
	return &MeasureReply{Done: uint32(measureChunks(tx, o.Volume, o.Chunks, record.UseChanged))}, tx.err
}

// measureChunks measures those chunks that are in a state, until the operation has done enough. It
// returns how many it has passed.
func measureChunks(tx *Tx, v honeyant.VolumeID, ids []honeyant.ChunkID, state record.Use) (done int) {
	// Read first: a scan of a transaction with changes is slower.
	type measured struct {
		id     honeyant.ChunkID
		old, r record.Chunk
	}
	var all []measured
	for seen := 0; done < min(len(ids), MaxMeasured) && seen < maxFindSeen; done++ {
		m := measured{id: ids[done]}
		if tx.load(record.ChunkKey(record.TabChunk, v, m.id), m.old.Fields) && m.old.Count > 0 && m.old.Use == state {
			m.r = m.old
			seen += measure(tx, v, m.id, &m.r)
			all = append(all, m)
		}
	}
	for i := range all {
		m := &all[i]
		tx.store(record.ChunkKey(record.TabChunk, v, m.id), m.r.Fields)
		tx.chunks(v).noteUse(m.id, &m.old, &m.r)
	}
	return done
}

// measure updates a chunk's record from the list of its extents, and returns how many it has read.
func measure(tx *Tx, v honeyant.VolumeID, id honeyant.ChunkID, r *record.Chunk) (seen int) {
	if r.Count > maxMeasuredUses {
		r.Use, r.Measured = record.UseShared, record.Space{Waste: uint64(max(0, r.Unused))}
		return 1
	}
	var uses []PlacedExtent
	sum := uint64(0)
	eachUse(tx, v, PlacedExtent{Chunk: id}, func(e PlacedExtent) bool {
		uses, sum = append(uses, e), sum+uint64(e.Length)
		return true
	})
	if uint64(len(uses)) != r.Count { // the list is damaged: scans will find the extents
		r.Use, r.Measured = record.UseUnlisted, record.Space{}
		return len(uses)
	}
	slices.SortFunc(uses, func(a, b PlacedExtent) int { return cmp.Compare(a.ChunkOffset, b.ChunkOffset) })
	seen, all := len(uses), covered(uses)
	uses = slices.DeleteFunc(uses, func(e PlacedExtent) bool { return e.Data&record.SavedData != 0 })
	files := covered(uses)
	r.Use, r.Measured = record.UseShared, record.Space{Waste: uint64(r.Sum.Length) - all, Saved: all - files}
	r.Unused = int64(r.Sum.Length) - int64(sum)
	if sum > all {
		return seen
	}
	if len(uses) == seen {
		r.Use, r.Measured = record.UsePlain, record.Space{}
	}
	for i := range min(len(uses), maxMarks) { // its fragments can move now
		markWindow(tx, v, &uses[i], 0)
	}
	return seen
}

// covered returns how many bytes of their chunk extents cover. They are in the order of the chunk.
func covered(extents []PlacedExtent) (bytes uint64) {
	end := uint32(0)
	for _, e := range extents {
		if to := e.ChunkOffset + e.Length; to > end {
			bytes, end = bytes+uint64(to-max(end, e.ChunkOffset)), to
		}
	}
	return bytes
}

// MeasureReply tells how many chunks were passed.
type MeasureReply struct{ Done uint32 }

// Fields implements Reply.
func (r *MeasureReply) Fields(c *wire.Codec) { wire.Uint(c, &r.Done) }
