package record

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Amount is what a quota counts: the sizes of regular files, and inodes of any type.
type Amount struct {
	Bytes, Files int64
}

// Plus returns the sum.
func (a Amount) Plus(b Amount) Amount { return Amount{a.Bytes + b.Bytes, a.Files + b.Files} }

// Minus returns the difference.
func (a Amount) Minus(b Amount) Amount { return Amount{a.Bytes - b.Bytes, a.Files - b.Files} }

// Positive replaces negative parts with 0.
func (a Amount) Positive() Amount { return Amount{max(a.Bytes, 0), max(a.Files, 0)} }

// Min returns the smaller of each part.
func (a Amount) Min(b Amount) Amount { return Amount{min(a.Bytes, b.Bytes), min(a.Files, b.Files)} }

// Covers reports whether a is at least b in both parts.
func (a Amount) Covers(b Amount) bool { return a.Bytes >= b.Bytes && a.Files >= b.Files }

// Fields encodes or decodes.
func (a *Amount) Fields(c *wire.Codec) {
	wire.Int(c, &a.Bytes)
	wire.Int(c, &a.Files)
}

// MaxCharge is the most that one file counts, so that huge sparse files do not overflow a sum.
// Limits are lower.
const MaxCharge = 1 << 50

// Charge is the usage of one inode or of many.
type Charge struct {
	Amount
	Orphans int64 // the Files that are deleted but not reaped yet
	Staged  int64 // bytes that files may take besides Bytes; see Inode.Staged
}

// Add adds b, multiplied by sign.
func (c *Charge) Add(b Charge, sign int64) {
	c.Bytes += sign * b.Bytes
	c.Files += sign * b.Files
	c.Orphans += sign * b.Orphans
	c.Staged += sign * b.Staged
}

// ChargeOf returns the part of Inode.Charge that the attributes tell.
func ChargeOf(a *honeyant.Attr) Charge {
	c := Charge{Amount: Amount{Files: 1}}
	if a.IsFile() {
		c.Bytes = int64(min(a.Size, MaxCharge))
	}
	if a.Nlink == 0 {
		c.Orphans = 1
	}
	return c
}

// freeXattrBytes of each inode do not count, like its name: they hold an ACL and a few labels.
const freeXattrBytes = 1 << 10

// Charge returns what an inode adds to its quota.
func (i *Inode) Charge() Charge {
	c := ChargeOf(&i.Attr)
	c.Staged = int64(i.Staged)
	c.Bytes = max(c.Bytes-c.Staged, 0) + max(int64(i.XattrBytes)-freeXattrBytes, 0)
	return c
}

// Quota is the record of a directory quota. It exists while it counts any inode.
type Quota struct {
	Dir     honeyant.Ino     // 0: the quota was removed
	Parent  honeyant.QuotaID // the enclosing quota
	Limit   Amount           // 0: no limit
	Used    Charge           // includes Dir itself and nested quotas
	Credits []Credit         // includes those of nested quotas

	rest string // see wire.Codec.Keep
}

// Credit is the part of a quota that a session may use without asking.
type Credit struct {
	Session honeyant.SessionID
	Quota   honeyant.QuotaID // the quota in which the session reserved it
	Left    Amount
	Expires int64 // Unix seconds
}

// Fields encodes or decodes.
func (q *Quota) Fields(c *wire.Codec) {
	Version(c, "quota")
	wire.Uint(c, &q.Dir)
	wire.Uint(c, &q.Parent)
	q.Limit.Fields(c)
	q.Used.Fields(c)
	wire.Int(c, &q.Used.Orphans)
	wire.Slice(c, &q.Credits, 1<<16, func(c *wire.Codec, r *Credit) {
		wire.Uint(c, &r.Session)
		wire.Uint(c, &r.Quota)
		r.Left.Fields(c)
		wire.Int(c, &r.Expires)
	})
	if c.Since(feature.Staging) {
		wire.Int(c, &q.Used.Staged)
	}
	c.Keep(&q.rest)
}

// Contents returns the usage without the quota's own directory. The limits apply to it.
func (q *Quota) Contents() Amount { return q.Used.Minus(Amount{Files: 1}) }

// QuotaKey returns the key of a quota.
func QuotaKey(v honeyant.VolumeID, id honeyant.QuotaID) []byte {
	return binary.BigEndian.AppendUint32(VolumeKey(TabQuota, v, 4), uint32(id))
}
