package failover

import (
	"context"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// slowStop is a colony of one machine, and a command that closes its port ten minutes before its
// end.
type slowStop struct {
	Colony
	leave, closed atomic.Bool
	alarms        atomic.Int32 // calls that only a hang is a reason for
	started       chan struct{}
	ended         chan Outcome
}

func (s *slowStop) Report(context.Context, bool) (Order, error) {
	if s.leave.Load() {
		return Order{Verb: Leave, Epoch: 1}, nil
	}
	return Order{Verb: Keep, Epoch: 1}, nil
}

func (s *slowStop) Release(context.Context, uint64) error      { return nil }
func (s *slowStop) Activity(context.Context) (Activity, error) { return Activity{}, nil }
func (s *slowStop) HandOver(context.Context, uint64) error     { s.alarms.Add(1); return nil }

// slowProcess is the command of a slowStop.
type slowProcess struct{ *slowStop }

func (s *slowStop) Ended(context.Context, End) (int, error) { s.alarms.Add(1); return 0, nil }

func (p slowProcess) Extend(time.Time)         {}
func (p slowProcess) Kill()                    {}
func (p slowProcess) Signal(syscall.Signal)    { p.Stop() }
func (p slowProcess) Started() <-chan struct{} { return p.started }
func (p slowProcess) Ended() <-chan Outcome    { return p.ended }

func (p slowProcess) Stop() {
	p.closed.Store(true)
	time.AfterFunc(10*time.Minute, func() { p.ended <- Outcome{} })
}

func TestASlowStopIsNoHang(t *testing.T) {
	for _, handOver := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := &slowStop{started: make(chan struct{}), ended: make(chan Outcome, 1)}
			close(s.started)
			health := &Health{Port: 1, restarts: 1, Check: func(context.Context, int) error {
				if s.closed.Load() {
					return syscall.ECONNREFUSED
				}
				return nil
			}}
			signals := make(chan os.Signal, 1)
			r := &Runner{Colony: s, Health: health, Timeout: DefaultTimeout, Signals: signals, Say: func(string) {},
				Start: func(uint64, time.Time) (Process, error) { return slowProcess{s}, nil }}
			time.AfterFunc(time.Minute, func() {
				s.leave.Store(handOver)
				if !handOver {
					signals <- syscall.SIGTERM
				}
			})
			var meanwhile atomic.Bool // the scheduler would count a minute without an answer as a hang
			time.AfterFunc(5*time.Minute, func() { meanwhile.Store(health.answers.Load()) })
			_, err := (&tenure{Runner: r, epoch: 1}).serve(t.Context())
			if err != nil || s.alarms.Load() != 0 || health.restarts != 1 || !meanwhile.Load() || health.answers.Load() {
				t.Errorf("hand-over %t: %v, %d alarms, %d restarts, answers %t and then %t",
					handOver, err, s.alarms.Load(), health.restarts, meanwhile.Load(), health.answers.Load())
			}
		})
	}
}
