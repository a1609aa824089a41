package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// PurgeTrash permanently deletes trash entries, in order, as many as fit in one operation. It skips
// entries that are gone. Only the leader runs it.
type PurgeTrash struct {
	Volume honeyant.VolumeID
	IDs    []uint64 // at most MaxTrashBatch
	Evict  bool     // for lack of space: writers wait for these bytes
	// Early is why entries go that have not expired. Their loss is noted, from level 4 on.
	Early record.Early
}

// MaxTrashBatch bounds the entries of one operation on the trash.
const MaxTrashBatch = 256

// evictSeconds is how long evicted bytes may take to show as free in a colony that is almost full.
const evictSeconds = 25

// Code implements Op.
func (*PurgeTrash) Code() Code { return CodePurgeTrash }

func (*PurgeTrash) newReply() *PurgedReply { return new(PurgedReply) }

// Fields implements Op.
func (o *PurgeTrash) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.IDs, MaxTrashBatch, wire.Uint)
	c.Bool(&o.Evict)
	if c.Since(feature.TrashIndex) {
		wire.Uint(c, &o.Early)
	}
}

func (o *PurgeTrash) eval(tx *Tx) (Reply, error) {
	var s record.Trash
	tx.load(record.TrashKey(o.Volume), s.Fields)
	r := &PurgedReply{}
	for ; int(r.Done) < len(o.IDs) && !tx.large(); r.Done++ {
		var d record.Deleted
		if !beginItem(tx, itemTrashEntry, o.IDs[r.Done]) || !tx.load(record.DeletedKey(o.Volume, o.IDs[r.Done]), d.Fields) {
			continue
		}
		i, err := tx.trash(o.Volume).take("meta.PurgeTrash", &s, o.IDs[r.Done], &d)
		if err != nil {
			return nil, err
		}
		if i != nil {
			list, _, _ := tx.xattrs(o.Volume).movable(i)
			for _, x := range list {
				tx.del(x.Key)
			}
			tx.deleteInode(o.Volume, i)
		}
		if o.Evict && d.Bytes > 0 {
			s.Evicted, s.EvictedAt = tx.evicted(&s)+d.Bytes, tx.Now.Sec
		}
		trashIndex{tx, o.Volume}.lose(&s, &d, o.Early)
		tx.store(record.TrashKey(o.Volume), s.Fields)
	}
	return r, nil
}

// evicted returns the evicted bytes that may not show as free yet.
func (t *Tx) evicted(s *record.Trash) uint64 {
	if age := t.Now.Sec - s.EvictedAt; age < 0 || age > evictSeconds {
		return 0
	}
	return s.Evicted
}

// PurgedReply reports how many of the IDs were processed.
type PurgedReply struct {
	Done uint32
}

// Fields implements Reply.
func (r *PurgedReply) Fields(c *wire.Codec) { wire.Uint(c, &r.Done) }

// TrashRoom returns the space that the trash can free for writers, plus what it has just freed.
// A session also gets what the nightly snapshots can free.
type TrashRoom struct {
	Volume honeyant.VolumeID
	// Given asks only for what it has given up. The rest may lie on other stores. From level 3 on.
	Given bool
}

// Code implements Op.
func (*TrashRoom) Code() Code { return CodeTrashRoom }

func (*TrashRoom) newReply() *record.Amount { return new(record.Amount) }

// Fields implements Op.
func (o *TrashRoom) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	if c.Since(feature.TrashOrigins) {
		c.Bool(&o.Given)
	}
}

func (o *TrashRoom) eval(tx *Tx) (Reply, error) {
	var s record.Trash
	tx.load(record.TrashKey(o.Volume), s.Fields)
	if o.Given {
		s.Used.Bytes = 0
	}
	return &record.Amount{Bytes: int64(s.Used.Bytes + tx.evicted(&s) + nightlyRoom(tx, o.Volume)), Files: int64(s.Used.Files)}, nil
}
