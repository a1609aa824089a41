package vfs

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// leave makes the stores so full that each of the two nodes has a credit of share.
func (p *parts) leave(share int64) { p.free = 2*share + placement.Margin(p.clusterMap(), 1<<40) }

func TestSpaceCredit(t *testing.T) {
	withParts(t, "counts bytes until the map shows them", func(t *testing.T, p *parts) {
		p.leave(100)
		r := p.admission.credit
		var scarce atomic.Bool
		left := func(want int64) {
			t.Helper()
			if ok, _ := r.reserve(honeyant.Policy{}, claim{}, want+1, &scarce); ok {
				t.Fatalf("more than %d bytes are left", want)
			}
			if ok, _ := r.reserve(honeyant.Policy{}, claim{}, want, &scarce); !ok || !scarce.Load() {
				t.Fatalf("%d bytes: reserved %v, scarce %v", want, ok, scarce.Load())
			}
			r.unreserve(want)
		}
		left(100)
		r.reserve(honeyant.Policy{}, claim{}, 10, &scarce)
		r.unstored.dirty.Add(20)
		r.unstored.inWriteback.Add(5)
		r.noteStored(30)
		time.Sleep(p.o.MapAge)
		left(35)
		time.Sleep(p.o.MapAge / 4)
		left(65)
	})
}

func TestAdmission(t *testing.T) {
	withParts(t, "refuses a write beyond the share only after SpaceWait", func(t *testing.T, p *parts) {
		p.leave(1 << 20)
		began := time.Now()
		_, err := p.admission.admitWrite(t.Context(), p.inodes.hold(7), 0, 2<<20)
		if took := time.Since(began); !errors.Is(err, honeyant.NoSpace) || took < p.o.SpaceWait || took > p.o.SpaceWait+creditPoll {
			t.Errorf("after %v: %v", took, err)
		}
	})
	withParts(t, "lets a write wait for the credit of another", func(t *testing.T, p *parts) {
		p.leave(1 << 20)
		in := p.inodes.hold(7)
		done, err := p.admission.admitWrite(t.Context(), in, 0, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		time.AfterFunc(2*p.o.SpaceWait, done)
		if _, err = p.admission.admitWrite(t.Context(), in, 0, 1<<20); err != nil || time.Since(began) < 2*p.o.SpaceWait {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
	withParts(t, "needs only the metadata's space for inline bytes", func(t *testing.T, p *parts) {
		p.leave(0)
		in := p.inodes.hold(7)
		if _, err := p.admission.admitWrite(t.Context(), in, 0, honeyant.InlineLimit); err != nil {
			t.Error(err)
		}
		p.admission.metadataFull = func(honeyant.Ino) error { return errors.New("full") }
		if _, err := p.admission.admitWrite(t.Context(), in, 0, 1); !errors.Is(err, honeyant.NoSpace) {
			t.Errorf("with full metadata: %v", err)
		}
	})
}

func TestPolicyCache(t *testing.T) {
	withParts(t, "asks once per directory and policyTTL", func(t *testing.T, p *parts) {
		for _, c := range []struct {
			pause time.Duration
			asked int
		}{{0, 1}, {policyTTL / 2, 1}, {policyTTL / 2, 2}} {
			time.Sleep(c.pause)
			if _, err := p.admission.policies.policyOf(t.Context(), &inode{ino: 7, parent: 5}); err != nil || len(p.ops) != c.asked {
				t.Errorf("%d requests, want %d; error %v", len(p.ops), c.asked, err)
			}
		}
	})
	withParts(t, "asks for the file if its directory is gone", func(t *testing.T, p *parts) {
		p.answer = func(op meta.Op) (meta.Reply, error) {
			if op.(*meta.GetPolicy).Ino == 5 {
				return nil, honeyant.Stale
			}
			return &meta.PolicyReply{Policy: honeyant.Policy{Copies: 3}}, nil
		}
		if policy, err := p.admission.policies.policyOf(t.Context(), &inode{ino: 7, parent: 5}); err != nil || policy.Copies != 3 {
			t.Errorf("policy %v, error %v", policy, err)
		}
	})
}

func TestQuotaCredit(t *testing.T) {
	withParts(t, "is spent locally, and returned after the flush", func(t *testing.T, p *parts) {
		p.answer = func(op meta.Op) (meta.Reply, error) {
			if _, ok := op.(*meta.ReserveQuota); ok {
				return &record.Amount{Bytes: 100}, nil
			}
			return new(meta.Done), nil
		}
		q, need := newQuotaCredit(p.o, p.bg, p, p.inodes.link), record.Amount{Bytes: 40}
		var flushes atomic.Int64
		q.flush = func(context.Context) (map[honeyant.QuotaID]int64, error) {
			if flushes.Add(1); q.Spend(1, record.Amount{Bytes: 1}) || len(asked[*meta.ReleaseQuota](p)) > 0 {
				t.Error("during the flush, the credit must be neither usable nor returned")
			}
			return nil, nil
		}
		if q.Spend(1, need) {
			t.Fatal("spent without credit")
		}
		if err := q.reserveQuota(t.Context(), 1, need); err != nil || !q.Spend(1, need) || !q.Spend(1, need) || q.Spend(1, need) {
			t.Fatalf("want two of three payments to succeed; error %v", err)
		}
		time.Sleep(3 * quotaHold)
		if returned := len(asked[*meta.ReleaseQuota](p)); returned != 1 || flushes.Load() != 1 {
			t.Errorf("returned %d times after %d flushes", returned, flushes.Load())
		}
	})
}
