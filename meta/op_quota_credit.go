package meta

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// ReserveQuota adds Need to the session's credit in a quota, and up to Extra more if plenty is
// free. It fails with kind Quota if Need does not fit. Even an empty credit tells other sessions
// that this one may have unflushed changes there.
type ReserveQuota struct {
	Volume      honeyant.VolumeID
	Quota       honeyant.QuotaID
	Need, Extra record.Amount
}

// creditSeconds is how long a credit lasts if it is never released, as after a daemon's crash.
const creditSeconds = 600

// Code implements Op.
func (*ReserveQuota) Code() Code { return CodeReserveQuota }

func (*ReserveQuota) newReply() *record.Amount { return new(record.Amount) }

// Fields implements Op.
func (o *ReserveQuota) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Quota)
	o.Need.Fields(c)
	o.Extra.Fields(c)
}

func (o *ReserveQuota) eval(tx *Tx) (Reply, error) {
	need, extra := o.Need.Positive(), o.Extra.Positive()
	chain := tx.quotas(o.Volume).chain(o.Quota)
	for _, q := range chain {
		tx.quotas(o.Volume).dropDeadCredits(q)
		rest := q.free().Minus(need)
		if rest != rest.Positive() {
			return nil, tx.quotas(o.Volume).errOver(q, need)
		}
		extra = extra.Min(record.Amount{Bytes: rest.Bytes / 8, Files: rest.Files / 8})
	}
	granted := need.Plus(extra)
	for _, q := range chain {
		n := q.credit(tx.Session, o.Quota)
		if n < 0 {
			n, q.Credits = len(q.Credits), append(q.Credits, record.Credit{Session: tx.Session, Quota: o.Quota})
		}
		q.Credits[n].Left, q.Credits[n].Expires = q.Credits[n].Left.Plus(granted), tx.Now.Sec+creditSeconds
		tx.quotas(o.Volume).put(q)
	}
	return &granted, nil
}

// ReleaseQuota ends the session's credits. The session must first flush the changes that used them.
type ReleaseQuota struct {
	Volume honeyant.VolumeID
	Quotas []honeyant.QuotaID // at most MaxRelease
	Keep   []KeptCredit       // at most MaxRelease; from level 6 on
}

// KeptCredit is a credit that is renewed, and lowered to the bytes that the session has accepted
// but cannot store yet.
type KeptCredit struct {
	Quota honeyant.QuotaID
	Bytes int64
}

// MaxRelease bounds the quotas of one ReleaseQuota.
const MaxRelease = 128

// Code implements Op.
func (*ReleaseQuota) Code() Code { return CodeReleaseQuota }

func (*ReleaseQuota) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *ReleaseQuota) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.Quotas, MaxRelease, wire.Uint)
	if c.Since(feature.KeptCredit) {
		wire.Slice(c, &o.Keep, MaxRelease, func(c *wire.Codec, k *KeptCredit) {
			wire.Uint(c, &k.Quota)
			wire.Int(c, &k.Bytes)
		})
	}
}

func (o *ReleaseQuota) eval(tx *Tx) (Reply, error) {
	ended := func(c record.Credit) bool { return c.Session == tx.Session && slices.Contains(o.Quotas, c.Quota) }
	for _, id := range o.Quotas {
		for _, q := range tx.quotas(o.Volume).chain(id) {
			if slices.ContainsFunc(q.Credits, ended) {
				q.Credits = slices.DeleteFunc(q.Credits, ended)
				tx.quotas(o.Volume).put(q)
			}
		}
	}
	for _, k := range o.Keep {
		for _, q := range tx.quotas(o.Volume).chain(k.Quota) {
			if n := q.credit(tx.Session, k.Quota); n >= 0 {
				c := &q.Credits[n]
				c.Left, c.Expires = c.Left.Min(record.Amount{Bytes: max(0, k.Bytes)}), tx.Now.Sec+creditSeconds
				tx.quotas(o.Volume).put(q)
			}
		}
	}
	return &Done{}, nil
}

// NeedCredit is the error of a Shadow whose session must reserve quota first. Nothing has changed.
type NeedCredit struct {
	Quota honeyant.QuotaID
	Need  record.Amount
}

func (n *NeedCredit) Error() string { return fmt.Sprintf("meta: no credit in quota %d", n.Quota) }

// Unwrap gives the error its kind.
func (n *NeedCredit) Unwrap() error { return honeyant.Quota }

// pay takes the charges of an evaluated operation from the session's credit.
func (s *Shadow) pay(tx *Tx) error {
	for _, c := range tx.charges {
		switch {
		case tx.prepaid || c.Amount == record.Amount{} && c.Orphans == 0:
		case s.Credit == nil:
			return shadow.ErrNotHeld
		case !s.Credit.Spend(c.id, c.Positive()):
			return &NeedCredit{Quota: c.id, Need: c.Positive()}
		}
	}
	return nil
}
