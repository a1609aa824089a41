package meta

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// MarkChunks records the state of chunks. It skips those that are gone, and clears the tiering
// state of those whose policy has no tier.
type MarkChunks struct {
	Volume honeyant.VolumeID
	Mark   Mark
	Chunks []honeyant.ChunkID // at most MaxMarked
}

// Mark is the event that MarkChunks records.
type Mark uint8

// The marks.
const (
	MarkRead    Mark = iota // it was read just now
	MarkCold                // it needs only its copy in the tier
	MarkWarm                // it needs all copies of its policy again
	MarkGivenUp             // it is lost, and a person has accepted that
)

// MaxMarked is the most chunks in one MarkChunks.
const MaxMarked = MaxTouched / 4

// readResolution limits how often a chunk's reads are recorded: this many times per Policy.After.
const readResolution = 16

// Code implements Op.
func (*MarkChunks) Code() Code { return CodeMarkChunks }

func (*MarkChunks) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *MarkChunks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Mark)
	wire.Slice(c, &o.Chunks, MaxMarked, wire.Chunk)
}

func (o *MarkChunks) eval(tx *Tx) (Reply, error) {
	now := tx.Now.Std()
	for _, id := range o.Chunks {
		k := record.ChunkKey(record.TabChunk, o.Volume, id)
		var r record.Chunk
		if !tx.load(k, r.Fields) || r.Count == 0 {
			continue
		}
		if o.Mark == MarkGivenUp {
			tx.chunks(o.Volume).giveUp(id, &r)
			continue
		}
		old := r
		switch p := tx.policies(o.Volume).resolve(r.Policies())[0]; {
		case p.Tier == 0:
			r.Tiering = record.Tiering{}
		case o.Mark != MarkRead:
			r.Cold = o.Mark == MarkCold
		case r.LastRead == 0 || now.Sub(time.Unix(r.LastRead, 0)).Abs() >= p.After/readResolution:
			r.LastRead = now.Unix()
		}
		if r.Tiering != old.Tiering {
			tx.store(k, r.Fields)
			tx.chunks(o.Volume).noteUse(id, &old, &r)
			tx.chunks(o.Volume).judgeShort(id, &r)
		}
	}
	return &Done{}, tx.err
}

// Placement returns the policy that decides where the chunk's copies belong.
func (i *ChunkInfo) Placement() honeyant.Policy { return i.Apply(i.Policy) }

// Idle reports whether nobody has read the chunk for its policy's After.
func (i *ChunkInfo) Idle(now time.Time) bool {
	// Allow for reads shortly after LastRead, which are not recorded.
	return i.LastRead != 0 && now.Sub(time.Unix(i.LastRead, 0)) > i.Policy.After+i.Policy.After/readResolution
}
