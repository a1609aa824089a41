package metaclient_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// A leader that has lost its quorum still answers reads. The answer counts only while the lease
// that it confirmed earlier is valid.
func TestAnUncheckedReadNeedsItsLeaseOnArrival(t *testing.T) {
	for delay, want := range map[time.Duration]bool{0: true, 1100 * time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			c := founded(t)
			must(t, c.leaders[0].Direct(), &meta.PutSetting{Name: meta.SettingFeatureLevel, Value: []byte("4")})
			o := c.options()
			o.Level, o.Deadline = func() wire.Level { return wire.Fourth }, 5*time.Second
			s := c.open(o)
			s.Watch(func([]lease.OpenFile) {})
			for _, ok := s.Era(); !ok; _, ok = s.Era() {
				time.Sleep(time.Millisecond)
			}
			c.r.SetVerify(func(context.Context) error { return errors.New("no quorum") })
			c.setCut(func(_ honeyant.NodeID, m rpc.Method, after bool) error {
				if m == metaclient.MethodDo && after {
					time.Sleep(delay)
				}
				return nil
			})
			_, _, err := s.DoLeased(t.Context(), &meta.GetAttr{Volume: 1, Ino: honeyant.RootIno}, meta.Want{})
			if answered := err == nil; answered != want {
				t.Errorf("a reply that takes %v: %v", delay, err)
			}
			c.setCut(nil)
		})
	}
}
