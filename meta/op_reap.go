package meta

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Reap deletes orphans that are neither open nor fresh, and frees the extents of queued data. It
// takes at most Limit steps. Only the leader runs it.
type Reap struct {
	Volume honeyant.VolumeID
	Limit  uint32
}

// Code implements Op.
func (*Reap) Code() Code { return CodeReap }

func (*Reap) newReply() *ReapReply { return new(ReapReply) }

// Fields implements Op.
func (o *Reap) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Limit)
}

func (o *Reap) eval(tx *Tx) (Reply, error) {
	limit := int(o.Limit)
	if limit == 0 || limit > maxReap {
		limit = maxReap
	}
	r := &reaper{tx: tx, v: o.Volume, left: limit}
	r.orphans()
	if err := r.queue(); err != nil {
		return nil, err
	}
	r.reply.Left = r.left <= 0
	return &r.reply, tx.err
}

// maxReap bounds the steps of one Reap. Each orphan, extent or attribute changes a few keys.
const maxReap = 800

// A reaper is the state of one Reap evaluation. left counts its remaining steps.
type reaper struct {
	tx    *Tx
	v     honeyant.VolumeID
	left  int
	reply ReapReply
}

// list returns up to limit IDs from a table for which want is true, with their values.
func (r *reaper) list(table byte, limit int, want func(id uint64) bool) (ids []uint64, values [][]byte) {
	from := record.VolumeKey(table, r.v, 0)
	r.tx.scan(from, kv.PrefixEnd(from), func(k, value []byte) bool {
		if id := binary.BigEndian.Uint64(k[len(from):]); want(id) {
			ids, values = append(ids, id), append(values, bytes.Clone(value))
		}
		return len(ids) < limit
	})
	return ids, values
}

// orphans deletes or trashes the orphans that are neither open nor fresh.
func (r *reaper) orphans() {
	inos, _ := r.list(record.TabOrphan, r.left/(4+swapAbove)+1, func(ino uint64) bool {
		if isAside(r.tx, itemInode, ino) {
			return false
		}
		return !(r.tx.Fresh != nil && r.tx.Fresh(r.v, honeyant.Ino(ino))) && !r.tx.isOpen(r.v, honeyant.Ino(ino))
	})
	for _, ino := range inos {
		if r.left <= 0 || !beginItem(r.tx, itemInode, ino) {
			return
		}
		r.orphan(honeyant.Ino(ino))
	}
}

func (r *reaper) orphan(ino honeyant.Ino) {
	tx := r.tx
	var i record.Inode
	if !tx.load(record.InoKey(record.TabInode, r.v, ino), i.Fields) {
		tx.fail(honeyant.E("meta.Reap", honeyant.Corrupt, record.InoString(ino), nil))
		return
	}
	d := tx.trash(r.v).pending(&i)
	if d == nil && i.Marks&record.MarkXattr != 0 && !r.xattrs(ino) {
		return
	}
	r.left -= tx.locks(r.v).clear(ino)
	if i.Attr.IsDir() && tx.policies(r.v).ofBucket(ino) == nil && !staysNear(tx, r.v, ino) {
		tx.policies(r.v).drop(ino)
	}
	tx.trash(r.v).discard(&i, d)
	tx.del(record.InoKey(record.TabOrphan, r.v, ino))
	tx.counts(r.v, func(c *record.Counts) { c.Orphans-- })
	r.reply.Orphans++
	r.left -= 4 + swapAbove
	if tx.large() {
		r.left = 0
	}
}

// xattrs deletes an orphan's extended attributes, and reports whether all are gone.
func (r *reaper) xattrs(ino honeyant.Ino) bool {
	var names []string
	more := false
	r.tx.xattrs(r.v).each(ino, func(name string, _ []byte) bool {
		more = len(names) >= r.left
		if !more {
			names = append(names, name)
		}
		return !more
	})
	for _, name := range names {
		if r.tx.views.bytes > MaxOpSize/4 { // deleting copies the values for a snapshot
			r.left = 0
			return false
		}
		r.tx.del(record.XattrKey(r.v, ino, name))
	}
	r.left -= len(names)
	return !more
}

// queue frees queued data.
func (r *reaper) queue() error {
	if r.left <= 0 {
		return nil
	}
	datas, values := r.list(record.TabQueue, r.left, func(data uint64) bool { return !isAside(r.tx, itemData, data) })
	for n, data := range datas {
		if r.left <= 0 || !beginItem(r.tx, itemData, data) {
			return nil
		}
		var q record.Queued
		if err := wire.Unmarshal(values[n], q.Fields); err != nil {
			return honeyant.E("meta.Reap", honeyant.Corrupt, record.KeyString(record.DataKey(record.TabQueue, r.v, record.DataID(data))), err)
		}
		if err := r.free(record.DataID(data), &q); err != nil {
			return err
		}
	}
	return nil
}

// free frees some extents of a queued data ID, and dequeues it when none are left.
func (r *reaper) free(data record.DataID, q *record.Queued) error {
	tx := r.tx
	i := &record.Inode{Data: data}
	if q.Ino != 0 && !tx.load(record.InoKey(record.TabInode, r.v, q.Ino), i.Fields) {
		return honeyant.E("meta.Reap", honeyant.Corrupt, record.InoString(q.Ino), fmt.Errorf("a cut is queued, but there is no inode"))
	}
	m := tx.fileMap(r.v, i)
	seen, next := 0, ^uint64(0)
	var dead []record.PlacedExtent
	tx.scanExtents(r.v, data, q.From, ^uint64(0), func(p record.PlacedExtent) bool {
		if len(dead) >= r.left || seen == maxReapSeen {
			next = p.Offset
			return false
		}
		seen++
		if p.Version <= q.Version && p.Offset >= q.From {
			dead = append(dead, p)
		}
		return true
	})
	for n := range dead {
		m.del(&dead[n])
	}
	if err := m.close(); err != nil {
		return err
	}
	r.left -= len(dead) + 1
	r.reply.Extents += uint32(len(dead))
	k := record.DataKey(record.TabQueue, r.v, data)
	if next == ^uint64(0) {
		tx.del(k)
		tx.counts(r.v, func(c *record.Counts) { c.Queued-- })
		i.FloorOffset, i.FloorVersion = 0, 0
	} else {
		q.From = next
		tx.store(k, q.Fields)
		r.left = 0
	}
	if q.Ino != 0 {
		i.Attr.Version++
		tx.putInode(r.v, i)
	}
	return nil
}

// maxReapSeen bounds the extents that one call of free examines, including those that stay.
const maxReapSeen = 20000

// ReapReply reports what a Reap did.
type ReapReply struct {
	Orphans uint32 // inodes deleted
	Extents uint32 // extents freed
	Left    bool   // there is more to do now
}

// Fields implements Reply.
func (r *ReapReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Orphans)
	wire.Uint(c, &r.Extents)
	c.Bool(&r.Left)
}
