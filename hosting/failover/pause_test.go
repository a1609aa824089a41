package failover

import (
	"context"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// tell sends the report of a stand-by that follows a version, while the leader has stored another.
func tell(b *Scheduler, id honeyant.NodeID, follows uint64, stored Stored, last bool) Verb {
	r := Report{Place: Place{Path: "/apps/shop"}, Node: id, Timeout: DefaultTimeout, Standing: MachineState{Version: follows}, Stored: stored, Last: last}
	verb, _ := b.Report(r, Owner{}, time.Now())
	return verb
}

func TestAPauseWaitsOnlyForRunnersThatHaveNotEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Scheduler
		want := func(when string, count int) {
			t.Helper()
			var got int
			for _, s := range b.List() {
				got += len(s.Standby)
			}
			if got != count {
				t.Fatalf("%s: %d stand by, want %d", when, got, count)
			}
		}
		tell(&b, 1, 1, Stored{}, true)
		want("an unknown service", 0)
		tell(&b, 1, 2, Stored{Version: 2}, false)
		time.Sleep(gatherTime)
		tell(&b, 2, 2, Stored{Version: 2}, false)
		for id := honeyant.NodeID(1); id <= 2; id++ {
			if verb := tell(&b, id, 2, Stored{}, false); verb != Wait {
				t.Fatalf("the runner of a removed service is told to %s", verb)
			}
		}
		tell(&b, 1, 1, Stored{}, true)
		want("a late report of an earlier runner", 2)
		tell(&b, 1, 2, Stored{}, true)
		want("one has ended", 1)
		tell(&b, 2, 2, Stored{}, true)
		want("both have ended", 0)
	})
}

func TestAMigrationWaitsForNoOtherRunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if verb := tell(new(Scheduler), 2, 1, Stored{Version: 1}, false); verb != Wait {
			t.Errorf("a new service: %s", verb)
		}
		if verb := tell(new(Scheduler), 2, 1, Stored{Version: 1, Anywhere: true}, false); verb != Take {
			t.Errorf("an application without a machine of its own: %s", verb)
		}
		for _, pause := range []time.Duration{0, 2 * returnTime} {
			f := &fleet{owners: make([]Owner, 1), path: "/apps/shop"}
			f.pass(time.Minute)
			stopped := Report{Place: Place{Path: f.path}, Node: 1, Standing: MachineState{Version: 1}}
			f.Report(stopped, f.owners[0], time.Now())
			f.Report(stopped, Owner{}, time.Now())
			time.Sleep(pause)
			other, own := tell(&f.Scheduler, 2, 2, Stored{Version: 2}, false), tell(&f.Scheduler, 1, 2, Stored{Version: 2}, false)
			if other != Wait || own != Take {
				t.Errorf("after %s, its machine is told to %s, and another to %s", pause, own, other)
			}
		}
	})
}

// unreleased is a colony that cannot take a directory back.
type unreleased struct{ *lostTake }

func (unreleased) Release(context.Context, uint64) error { return honeyant.Unavailable }

func TestOnlyARunnerThatOwnsNothingSendsALastReport(t *testing.T) {
	for c, want := range map[Colony]bool{new(lostTake): true, unreleased{new(lostTake)}: false} {
		synctest.Test(t, func(t *testing.T) {
			var departed bool
			signals := make(chan os.Signal, 1)
			time.AfterFunc(time.Second, func() { signals <- syscall.SIGTERM })
			r := &Runner{Colony: c, Timeout: DefaultTimeout, Signals: signals, Say: func(string) {}, Depart: func(context.Context) { departed = true }}
			if _, err := r.Run(t.Context()); err != nil || departed != want {
				t.Errorf("%T: departed: %t, %v", c, departed, err)
			}
		})
	}
}
