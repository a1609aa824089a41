package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ReportBad marks a replica as damaged. It deletes nothing: healing replaces the replica first, so
// a report never costs the last good copy.
type ReportBad struct {
	Volume  honeyant.VolumeID
	Chunk   honeyant.ChunkID
	Replica honeyant.Replica
	Good    bool // clear the mark instead: the replica has since been read back intact
	Missing bool // the store lacks it, as after a restore: that is not counted against its disk
}

// Code implements Op.
func (*ReportBad) Code() Code { return CodeReportBad }

func (*ReportBad) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *ReportBad) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Chunk(c, &o.Chunk)
	wire.Replica(c, &o.Replica)
	c.Bool(&o.Good)
	if c.Since(feature.DamageCounts) {
		c.Bool(&o.Missing)
	}
}

func (o *ReportBad) eval(tx *Tx) (Reply, error) {
	k := record.ChunkKey(record.TabChunk, o.Volume, o.Chunk)
	var r record.Chunk
	if !tx.load(k, r.Fields) {
		return &Done{}, nil
	}
	at := r.Find(func(i record.ReplicaInfo) bool { return i.Replica == o.Replica })
	if at < 0 || r.Replicas[at].Bad == !o.Good {
		return &Done{}, nil // the replica is gone, or already marked so
	}
	r.Replicas[at].Bad = !o.Good
	tx.store(k, r.Fields)
	if !o.Good && !o.Missing {
		countDamage(tx, o.Replica.Store)
	}
	if r.Count > 0 {
		tx.chunks(o.Volume).judgeShort(o.Chunk, &r)
	}
	return &Done{}, nil
}
