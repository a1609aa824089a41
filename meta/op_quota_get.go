package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetQuotas returns a quota and the enclosing ones, the innermost first. With Quota 0 it lists a
// page of all quotas instead, those with IDs above After.
type GetQuotas struct {
	Volume       honeyant.VolumeID
	Quota, After honeyant.QuotaID
}

// Code implements Op.
func (*GetQuotas) Code() Code { return CodeGetQuotas }

func (*GetQuotas) newReply() *QuotasReply { return new(QuotasReply) }

// Fields implements Op.
func (o *GetQuotas) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Quota)
	wire.Uint(c, &o.After)
}

// QuotasPerPage is how many quotas a list has, unless it is the last page.
const QuotasPerPage = 1024

func (o *GetQuotas) eval(tx *Tx) (Reply, error) {
	list := tx.quotas(o.Volume).chain(o.Quota)
	if o.Quota == 0 {
		tx.scan(append(record.QuotaKey(o.Volume, o.After), 0), kv.PrefixEnd(record.VolumeKey(record.TabQuota, o.Volume, 0)), func(k, value []byte) bool {
			q := &quota{id: honeyant.QuotaID(binary.BigEndian.Uint32(k[5:]))}
			if tx.fail(wire.Unmarshal(value, q.Fields)); q.Dir != 0 {
				list = append(list, q)
			}
			return len(list) < QuotasPerPage
		})
	}
	r := &QuotasReply{Counting: tx.quotas(o.Volume).recounting()}
	for _, q := range list {
		if q.Dir == 0 {
			continue
		}
		tx.quotas(o.Volume).dropDeadCredits(q)
		s := QuotaState{ID: q.id, Dir: q.Dir, Limit: q.Limit, Used: q.Contents(), Free: q.free(), Unsettled: q.Used.Orphans > 0}
		for _, c := range q.Credits {
			if c.Session == tx.Session {
				s.Credits, s.Left = append(s.Credits, c.Quota), append(s.Left, c.Left)
			} else {
				s.Unsettled = true
			}
		}
		r.Quotas = append(r.Quotas, s)
	}
	return r, nil
}

// QuotaState is a quota with its usage.
type QuotaState struct {
	ID          honeyant.QuotaID
	Dir         honeyant.Ino
	Limit, Used record.Amount
	Free        record.Amount      // neither used nor reserved
	Credits     []honeyant.QuotaID // the caller's credits, here and in nested quotas
	Unsettled   bool               // Free may grow soon: there are orphans, or credits of others
	Left        []record.Amount    // what the leader has not seen spent of each credit; from level 6 on
}

// QuotasReply is a list of quotas.
type QuotasReply struct {
	Quotas   []QuotaState
	Counting bool // a recount is in progress, so Used may be too low
}

// Fields implements Reply.
func (r *QuotasReply) Fields(c *wire.Codec) {
	wire.Slice(c, &r.Quotas, 1<<16, func(c *wire.Codec, s *QuotaState) {
		wire.Uint(c, &s.ID)
		wire.Uint(c, &s.Dir)
		s.Limit.Fields(c)
		s.Used.Fields(c)
		s.Free.Fields(c)
		wire.Slice(c, &s.Credits, 1<<16, wire.Uint)
		c.Bool(&s.Unsettled)
	})
	c.Bool(&r.Counting)
	if c.Since(feature.ToldCredit) {
		wire.Extend(c, r.Quotas, func(c *wire.Codec, s *QuotaState) {
			wire.Slice(c, &s.Left, 1<<16, func(c *wire.Codec, a *record.Amount) { a.Fields(c) })
		})
	}
}
