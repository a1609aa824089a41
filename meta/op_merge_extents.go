package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// MergeExtents joins the extents in [From, To) of a data ID that continue each other in one chunk.
// It examines at most MaxMoves. Only the leader runs it, after a Repack. Like that, it changes no
// inode and recalls no lease. Unlike that, it changes keys, so snapshots save the old extents.
type MergeExtents struct {
	Volume   honeyant.VolumeID
	Data     record.DataID
	From, To uint64
}

// Code implements Op.
func (*MergeExtents) Code() Code { return CodeMergeExtents }

func (*MergeExtents) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *MergeExtents) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Data)
	wire.Uint(c, &o.From)
	wire.Uint(c, &o.To)
}

func (o *MergeExtents) eval(tx *Tx) (Reply, error) {
	// A pending cut hides some extents by their versions. Without one, versions make no difference.
	if o.Data >= record.SavedData || o.From >= o.To || tx.queued(o.Volume, o.Data) {
		return &Done{}, tx.err
	}
	var found []record.PlacedExtent
	tx.scanExtents(o.Volume, o.Data, o.From, o.To, func(p record.PlacedExtent) bool {
		found = append(found, p)
		return len(found) < MaxMoves
	})
	m := tx.fileMap(o.Volume, &record.Inode{Data: o.Data})
	for len(found) > 0 {
		whole, n := found[0], 1
		for ; n < len(found) && whole.Inline == nil; n++ {
			next := &found[n]
			if whole.End() != next.Offset || !whole.Continues(next) || whole.Tags != next.Tags {
				break
			}
			m.del(next)
			whole.Length, whole.Version = whole.Length+next.Length, max(whole.Version, next.Version)
		}
		if n > 1 {
			m.ref(&found[0], -1)
			m.put(&whole)
		}
		found = found[n:]
	}
	return &Done{}, m.close()
}

// queued reports whether Reap still has extents of a data ID to free.
func (t *Tx) queued(v honeyant.VolumeID, data record.DataID) bool {
	return t.has(record.DataKey(record.TabQueue, v, data))
}
