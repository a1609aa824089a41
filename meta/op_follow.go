package meta

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Follow makes Dst a copy of Src that shares its extents. It starts at From and does as much as
// fits in one operation. It changes only what differs, so repeated passes from 0 catch up with a
// file that is being written. The reply's Whole is set when Dst equals Src as of a single moment.
// Only the leader runs it.
type Follow struct {
	Volume  honeyant.VolumeID
	Src     honeyant.Ino
	Dst     honeyant.Ino
	From    uint64 // 0, or Next of the previous reply
	Version uint64 // Src's version in the reply to the call with From 0

	BeyondQuota bool // as for CloneEntries
}

// Code implements Op.
func (*Follow) Code() Code { return CodeFollow }

func (*Follow) newReply() *FollowReply { return new(FollowReply) }

// Fields implements Op.
func (o *Follow) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Src)
	wire.Uint(c, &o.Dst)
	wire.Uint(c, &o.From)
	wire.Uint(c, &o.Version)
	if c.Since(feature.QuotaCredit) {
		c.Bool(&o.BeyondQuota)
	}
}

func (o *Follow) eval(tx *Tx) (Reply, error) {
	const op = "meta.Follow"
	tx.prepaid = o.BeyondQuota
	src, err := tx.file(op, o.Volume, o.Src)
	if err != nil {
		return nil, err
	}
	dst, err := tx.file(op, o.Volume, o.Dst)
	if err != nil {
		return nil, err
	}
	next, err := tx.follow(op, o.Volume, src, dst, o.From)
	if err != nil {
		return nil, err
	}
	r := &FollowReply{Next: next, Version: src.Attr.Version}
	r.Whole = next == 0 && (o.From == 0 || o.Version == r.Version)
	tx.putInode(o.Volume, dst)
	return r, tx.err
}

const (
	followRun    = 128   // extents compared and written at a time
	followAtOnce = 256   // extents changed per call
	followSeen   = 50000 // extents examined per call
)

// follow gives dst the extents of src from an offset on, and copies src's attributes. It returns
// the offset at which to continue, or 0 if it reached the end. The caller stores the inode.
func (t *Tx) follow(op string, v honeyant.VolumeID, src, dst *record.Inode, from uint64) (next uint64, err error) {
	m := t.fileMap(v, dst)
	m.shares = true
	at, end := from, from
	for changed, seen := 0, 0; end != ^uint64(0); at = end {
		if changed >= followAtOnce || seen >= followSeen {
			next = at
			break
		}
		var want []record.PlacedExtent
		end = ^uint64(0)
		t.scanVisible(v, src, at, end, func(p record.PlacedExtent) bool {
			if len(want) == followRun {
				end = p.Offset
				return false
			}
			p.Trim(at, p.End())
			want = append(want, p)
			return true
		})
		seen += len(want)
		have := m.overlapping(at, end, followAtOnce+1)
		if slices.EqualFunc(want, have, func(p, q record.PlacedExtent) bool { return p.Same(&q) }) {
			continue
		}
		if len(have) > followAtOnce {
			end = have[followAtOnce].Offset
		}
		if err := m.cut(op, at, end, followAtOnce); err != nil {
			return 0, err
		}
		changed += len(have)
		for n := range want {
			if p := &want[n]; p.Offset < end {
				p.Trim(p.Offset, end)
				p.Version = m.version
				m.tagExtent(p)
				m.put(p)
				changed++
			}
		}
	}
	if err := m.close(); err != nil {
		return 0, err
	}
	a := src.Attr
	a.Ino, a.Nlink, a.Blocks, a.Version = dst.Attr.Ino, dst.Attr.Nlink, dst.Attr.Blocks, m.version
	a.Quota, a.Tree = dst.Attr.Quota, dst.Attr.Tree
	if next != 0 {
		a.Size = max(dst.Attr.Size, next)
	}
	dst.Attr = a
	return next, t.err
}

// FollowReply reports the progress of a Follow.
type FollowReply struct {
	Next    uint64 // where to continue; 0: the end was reached
	Version uint64 // of Src
	Whole   bool
}

// Fields implements Reply.
func (r *FollowReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Next)
	wire.Uint(c, &r.Version)
	c.Bool(&r.Whole)
}
