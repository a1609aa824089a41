package meta

import (
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// SetQuota sets the limits of a directory tree, or removes its quota if both are 0. Recount then
// counts what the tree already holds. From level 2 on.
type SetQuota struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Limit  record.Amount
}

// Code implements Op.
func (*SetQuota) Code() Code { return CodeSetQuota }

func (*SetQuota) newReply() *AttrReply { return new(AttrReply) }

// Fields implements Op.
func (o *SetQuota) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	o.Limit.Fields(c)
}

func (o *SetQuota) eval(tx *Tx) (Reply, error) {
	const op = "meta.SetQuota"
	dir, err := tx.configurable(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	remove := o.Limit == record.Amount{}
	chain := tx.quotas(o.Volume).chain(dir.Attr.Quota)
	tx.prepaid = true
	switch {
	case o.Limit != o.Limit.Positive() || max(o.Limit.Bytes, o.Limit.Files) >= record.MaxCharge:
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("a limit must be below 2^50 (1 PiB)"))
	case dir.QuotaRoot && len(chain) > 0:
		q := chain[0]
		if q.Limit = o.Limit; remove {
			q.Dir, dir.QuotaRoot = 0, false
			tx.quotas(o.Volume).assign(dir, q.Parent)
		}
		tx.quotas(o.Volume).put(q)
	case remove:
		return nil, honeyant.E(op, honeyant.NotExist, "", errors.New("the directory has no quota of its own; `honeyant quota ls` lists them"))
	case len(chain) >= maxQuotaDepth:
		return nil, honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("the directory is already inside %d quotas", len(chain)))
	default:
		tx.quotas(o.Volume).begin(dir, o.Limit)
	}
	dir.Attr.Version++
	tx.putInode(o.Volume, dir)
	return &AttrReply{Attr: dir.Attr}, nil
}

// begin gives a directory a quota of its own. The caller stores the directory.
func (x quotaTable) begin(dir *record.Inode, limit record.Amount) {
	x.tx.prepaid = true
	q := &quota{honeyant.QuotaID(x.tx.next(record.CounterQuota)), record.Quota{Dir: dir.Attr.Ino, Parent: dir.Attr.Quota, Limit: limit}}
	x.put(q)
	x.assign(dir, q.id)
	dir.QuotaRoot = true
}

// configurable loads a live, writable directory for an operation that needs format level 2.
func (t *Tx) configurable(op string, v honeyant.VolumeID, ino honeyant.Ino) (*record.Inode, error) {
	if err := NeedLevel(t.Level, feature.Quotas); err != nil {
		return nil, err
	}
	if ino.InSnapshot() {
		return nil, honeyant.E(op, honeyant.ReadOnly, "", errors.New("it is in a snapshot or in the trash"))
	}
	return t.liveDirectory(op, v, ino)
}

// NeedLevel returns Unsupported if the colony's format level is lower than a feature needs.
func NeedLevel(have, need wire.Level) error {
	if have < need {
		return honeyant.E("", honeyant.Unsupported, "", fmt.Errorf("this needs format level %d, which the colony does not use yet; upgrade all machines, then run `honeyant upgrade --finish` (see `honeyant help older-releases`)", need))
	}
	return nil
}
