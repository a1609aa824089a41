package copies

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/hosting/failover"
)

// program exits at the first order.
type program struct {
	failover.Process
	ended chan failover.Outcome
}

func (p program) Stop()                          { p.ended <- failover.Outcome{} }
func (p program) Signal(syscall.Signal)          { p.Stop() }
func (p program) Ended() <-chan failover.Outcome { return p.ended }

func TestACopyGetsItsSignalAfterItsConnections(t *testing.T) {
	for name, test := range map[string]struct {
		stop       func(failover.Process)
		busy, want time.Duration
	}{
		"a new release":        {failover.Process.Stop, time.Second, time.Second},
		"a shutdown":           {func(p failover.Process) { p.Signal(syscall.SIGTERM) }, time.Second, time.Second},
		"a stream without end": {failover.Process.Stop, time.Hour, drainLimit},
		"another signal":       {func(p failover.Process) { p.Signal(syscall.SIGHUP) }, time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var unlisted atomic.Bool
				c := &Client{Memory: func() (int64, int64) { return 0, 0 }}
				c.Call = func(_ context.Context, _ string, _, result any) error {
					unlisted.Store(c.report().Draining)
					if time.Since(began) < test.busy {
						*result.(*int) = 1
					}
					return nil
				}
				p := c.Follow(program{ended: make(chan failover.Outcome, 1)})
				test.stop(p)
				<-p.Ended()
				if took := time.Since(began); took != test.want || c.Runs() || unlisted.Load() != (took > 0) {
					t.Errorf("it ended after %s, want %s; runs: %v; unlisted: %v", took, test.want, c.Runs(), unlisted.Load())
				}
			})
		})
	}
}
