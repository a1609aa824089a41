package meta

import (
	"cmp"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Undelete moves a trash entry into a directory, under a new inode number. It returns Exist if the
// name is taken, and NotExist if the entry is gone. Only the leader runs it.
type Undelete struct {
	Volume honeyant.VolumeID
	ID     uint64
	Parent honeyant.Ino
	Name   string
	Link   honeyant.Ino // if the entry is only a link: the inode to link to
}

// Code implements Op.
func (*Undelete) Code() Code { return CodeUndelete }

func (*Undelete) newReply() *EntryReply { return new(EntryReply) }

// Fields implements Op.
func (o *Undelete) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.ID)
	wire.Uint(c, &o.Parent)
	c.String(&o.Name, honeyant.MaxName+1)
	wire.Uint(c, &o.Link)
}

func (o *Undelete) eval(tx *Tx) (Reply, error) {
	const op = "meta.Undelete"
	dir, err := tx.configurable(op, o.Volume, o.Parent)
	if err = cmp.Or(err, record.CheckName(op, o.Name)); err != nil {
		return nil, err
	}
	var s record.Trash
	var d record.Deleted
	if !tx.load(record.TrashKey(o.Volume), s.Fields) || !tx.load(record.DeletedKey(o.Volume, o.ID), d.Fields) {
		return nil, honeyant.E(op, honeyant.NotExist, o.Name, errors.New("it is no longer in the trash"))
	}
	if _, taken := tx.entry(o.Volume, o.Parent, o.Name); taken {
		return nil, honeyant.E(op, honeyant.Exist, o.Name, nil)
	}
	i, err := tx.trash(o.Volume).take(op, &s, o.ID, &d)
	if err != nil {
		return nil, err
	}
	tx.store(record.TrashKey(o.Volume), s.Fields)
	if d.Link {
		return (&Link{Volume: o.Volume, Ino: o.Link, Parent: o.Parent, Name: o.Name}).eval(tx)
	}
	tx.trash(o.Volume).renumber(i, honeyant.Ino(tx.next(record.CounterInode)))
	if s.Index.On {
		trashIndex{tx, o.Volume}.restored(&d, i.Attr.Ino)
	}
	i.PolicyAt, i.Attr.Quota, i.Attr.Tree = dir.PolicyAt, dir.Attr.Quota, dir.Attr.Tree
	tx.policies(o.Volume).retagFile(i)
	if i.Attr.IsDir() {
		tx.trash(o.Volume).resettle(i, o.Parent, &d)
		i.Parent, i.Name, i.Attr.Nlink = o.Parent, o.Name, 2
		if dir.Attr.Nlink++; dir.Attr.Nlink > MaxLinks {
			return nil, honeyant.E(op, honeyant.TooManyLinks, o.Name, nil)
		}
	}
	tx.changed(i)
	tx.putInode(o.Volume, i)
	tx.putEntry(o.Volume, o.Parent, o.Name, &i.Attr)
	tx.dirChanged(dir)
	tx.putInode(o.Volume, dir)
	return &EntryReply{Attr: i.Attr, Dir: dir.Attr}, nil
}

// resettle gives a restored directory the policy and the quota that it had.
func (x trashLog) resettle(dir *record.Inode, parent honeyant.Ino, d *record.Deleted) {
	var p ownPolicy
	had := x.tx.policies(x.v).ofBucket(d.Ino) != nil && x.tx.load(record.InoKey(record.TabPolicy, x.v, d.Ino), p.fields)
	if d.Origin != nil && d.Origin.Policy != "" {
		had = true
		x.tx.fail(wire.Unmarshal([]byte(d.Origin.Policy), p.fields))
	}
	if had {
		p = inheritanceIn(x.tx, x.v).settle(p, parent)
	}
	if had && x.tx.hasStores(&p.Policy) {
		dir.PolicyAt = dir.Attr.Ino
		x.tx.store(record.InoKey(record.TabPolicy, x.v, dir.PolicyAt), p.fields)
		if !p.Far.IsZero() {
			x.tx.far().update()
		}
	}
	if d.Origin != nil && d.Origin.Limit != (record.Amount{}) {
		q := &quota{honeyant.QuotaID(x.tx.next(record.CounterQuota)), record.Quota{Dir: dir.Attr.Ino, Parent: dir.Attr.Quota, Limit: d.Origin.Limit}}
		x.tx.quotas(x.v).put(q)
		dir.Attr.Quota, dir.QuotaRoot = q.id, true
	}
}

// hasStores reports whether all stores that a policy names are still there.
func (t *Tx) hasStores(p *honeyant.Policy) bool {
	return !slices.ContainsFunc(append([]honeyant.StoreID{p.Bucket, p.Tier, p.Far.Bucket}, p.Pinned...), func(id honeyant.StoreID) bool {
		_, there := t.storeOf(id)
		return id != 0 && !there
	})
}
