package metaclient_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// slowClaim is a network that hands the next reclaim to a test.
type slowClaim struct {
	*colony
	delay atomic.Pointer[func(deliver func() ([]byte, error)) ([]byte, error)]
}

func (n *slowClaim) Call(ctx context.Context, node honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if m == metaclient.MethodReclaim {
		if delay := n.delay.Swap(nil); delay != nil {
			return (*delay)(func() ([]byte, error) { return n.colony.Call(n.t.Context(), node, m, req) })
		}
	}
	return n.colony.Call(ctx, node, m, req)
}

// A reclaim that arrives after a return makes the leader grant the lease again. The session must
// not leave it there: it would count against the limit of leases for ever.
func TestReturnOvertakesReclaim(t *testing.T) {
	for way := range 4 {
		abandoned, newLeader := way&1 != 0, way&2 != 0
		t.Run(fmt.Sprintf("abandoned=%v,newLeader=%v", abandoned, newLeader), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &slowClaim{colony: founded(t)}
				o := n.options()
				o.Caller = n
				s := n.open(o)
				file := must(t, s, create("f")).Attr
				claimed := lease.ReclaimedFile{OpenFile: lease.OpenFile{Volume: 1, Ino: file.Ino}, Version: file.Version}
				var held atomic.Bool
				giveBack := func(files []lease.OpenFile) {
					held.Store(false)
					if err := s.Return(t.Context(), files); err != nil {
						t.Error(err)
					}
				}
				s.WatchExclusive(meta.ExclusiveHandler{
					Recall: func(files []lease.OpenFile) { go giveBack(files) },
					Lost:   func(files []lease.OpenFile) { t.Errorf("lost %v", files) },
					Held: func() []lease.ReclaimedFile {
						if !held.Load() {
							return nil
						}
						return []lease.ReclaimedFile{claimed}
					},
				})
				s.Watch(func([]lease.OpenFile) {})
				time.Sleep(2 * time.Second)
				r, _, err := s.DoLeased(t.Context(), &meta.Take{Volume: 1, Ino: file.Ino}, meta.Want{})
				if err != nil || !r.(*meta.TakeReply).Granted {
					t.Fatalf("no lease: %v", err)
				}
				held.Store(true)

				granted := make(chan int, 1)
				overtake := func(deliver func() ([]byte, error)) ([]byte, error) {
					giveBack([]lease.OpenFile{claimed.OpenFile})
					defer func() { granted <- n.leaders[n.hint-1].Leases().Exclusive }()
					return deliver()
				}
				delay := overtake
				if abandoned {
					delay = func(deliver func() ([]byte, error)) ([]byte, error) {
						time.AfterFunc(time.Second, func() { _, _ = overtake(deliver) })
						return nil, honeyant.E("test", honeyant.Unavailable, "", errSilence)
					}
				}
				n.delay.Store(&delay)
				if newLeader {
					n.stop(0)
					n.lead(1)
				} else {
					s.Doubt()
				}
				if count := <-granted; count != 1 {
					t.Fatalf("the late reclaim was granted %d leases", count)
				}
				time.Sleep(time.Minute)
				if left := n.leaders[n.hint-1].Leases().Exclusive; left != 0 {
					t.Errorf("the leader counts %d leases that nobody holds", left)
				}
			})
		})
	}
}
