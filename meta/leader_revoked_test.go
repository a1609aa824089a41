package meta_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
)

// raiseLevel also waits for the upgrade's walk over all files, which would recall leases.
func raiseLevel(t *testing.T, l *meta.Leader, level wire.Level) {
	t.Helper()
	mustDo(t, l.Direct(), &meta.PutSetting{Name: meta.SettingFeatureLevel, Value: []byte{'0' + byte(level)}})
	synctest.Wait()
}

// losesQuorum makes all leadership checks fail, as at a leader that has been replaced.
func losesQuorum(r *metatest.Replicas) {
	r.SetVerify(func(context.Context) error { return errors.New("no quorum") })
}

// A writer falls silent, and a reader gets a lease on its directory. The next leader cannot know
// that the reader still has it, so the writer must change nothing until all old leases are over.
func TestARevokedLeaseIsNotUsedUnderAnOldReader(t *testing.T) {
	for name, leaders := range map[string]int{"revoked": 1, "never claimed": 2} {
		t.Run(name, func(t *testing.T) {
			leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, stop func()) {
				raiseLevel(t, l, wire.Fourth)
				writer, d, _, ino := holderOfTwo(t, l)
				reader := newLeaser(t, l)
				for n := 1; n <= leaders; n++ {
					for range 8 {
						time.Sleep(250 * time.Millisecond)
						reader.renew()
					}
					if n == leaders {
						reader.mustRead(&meta.Lookup{Volume: 1, Parent: d, Name: "x"})
					}
					stop()
					l, stop = r.Lead(t, n, meta.LeaderOptions{})
					writer.l, reader.l = l, l
				}
				if lost := writer.reclaim(lease.ReclaimedFile{OpenFile: file(d), Version: 1}); lost != nil {
					t.Fatal(lost)
				}
				flush := background(func() error { _, err := writer.flush(makeIn(d, "x", ino)); return err })
				if writer.renew(); writer.term != 0 {
					t.Error("the writer may use its leases")
				}
				wantOver(t, flush, false)
				reader.renew() // it has dropped its cache
				wantOver(t, flush, true)
				if writer.renew(); writer.term == 0 || len(l.Holders(file(d))) != 1 {
					t.Errorf("term %d, holders %v", writer.term, l.Holders(file(d)))
				}
			})
		})
	}
}

func TestNobodyUsesARevokedLeaseBeforeThatIsCommitted(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, _ func()) {
		raiseLevel(t, l, wire.Fourth)
		_, d, _, _ := holderOfTwo(t, l)
		time.Sleep(2 * time.Second)
		reader, commit := newLeaser(t, l), make(chan struct{})
		r.SetBefore(func() { <-commit })
		read := background(func() error { _, err := reader.read(&meta.GetAttr{Volume: 1, Ino: d}); return err })
		over, _ := read()
		if close(commit); over {
			t.Error("it was read before the commit")
		}
		wantOver(t, read, true)
	})
}

func TestOnlyAReadWithALeaseIsUnchecked(t *testing.T) {
	for _, level := range []wire.Level{wire.Third, wire.Fourth} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, _ func()) {
			raiseLevel(t, l, level)
			s, without := newLeaser(t, l), openSession(t, l)
			losesQuorum(r)
			for id, want := range map[honeyant.SessionID]bool{s.id: level == wire.Fourth, without: false} {
				_, _, err := l.DoLeased(t.Context(), meta.Call{Session: id, Lease: true, Unchecked: true, Op: lookup("f")})
				if answered := err == nil; answered != want {
					t.Errorf("level %d, session %d: %v", level, id, err)
				}
			}
		})
	}
}

// The session may have flushed to the next leader, and unchecked reads here would miss that.
func TestAReplacedLeaderTakesNoLeaseBack(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, _ func()) {
		raiseLevel(t, l, wire.Fourth)
		s, d, _, _ := holderOfTwo(t, l)
		epoch, _ := l.Epoch()
		losesQuorum(r)
		_, returned := l.Downgrade(t.Context(), s.id, meta.Returned{Epoch: epoch + 1, Stamp: 99, Files: []lease.OpenFile{file(d)}})
		_, ended := l.RenewLeases(t.Context(), s.id, epoch+1, false)
		if returned == nil || ended == nil || len(l.Holders(file(d))) != 1 {
			t.Errorf("%v, %v, holders %v", returned, ended, l.Holders(file(d)))
		}
	})
}
