package failover

import (
	"context"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// fleet plays the runners of three machines, which do at once what the scheduler says.
type fleet struct {
	Scheduler
	owners []Owner // by directory
	quiet  [4]bool // these machines do not report
	numb   [4]bool // and these cannot take a directory

	path    string
	changes uint64 // of the definitions
}

const serviceBytes = 190 << 20

// loaded reports whether a command has taken its memory. An epoch is the time of its take.
func loaded(o Owner) bool { return time.Since(time.Unix(0, int64(o.Epoch))) >= time.Second }

func (f *fleet) count(id honeyant.NodeID) (n int64) {
	for _, o := range f.owners {
		if o.Node == id && loaded(o) {
			n++
		}
	}
	return n
}

func (f *fleet) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(pace) {
		for id := honeyant.NodeID(1); id <= 3; id++ {
			for dir := 0; dir < len(f.owners) && !f.quiet[id]; dir++ {
				f.report(id, dir)
			}
		}
	}
}

func (f *fleet) report(id honeyant.NodeID, dir int) {
	o := &f.owners[dir]
	r := Report{Place: Place{Dir: honeyant.Ino(dir), Path: f.path}, Node: id, Running: o.Node == id, Timeout: DefaultTimeout, Stored: Stored{Version: 1 + f.changes},
		Listener: Listener{Port: 1, Answers: true, Forward: true}, Standing: MachineState{Version: 1 + f.changes, Tried: true, Free: 800<<20 - f.count(id)*serviceBytes}}
	if r.Running && loaded(*o) {
		r.Standing.Used = serviceBytes
	}
	verb, _ := f.Report(r, *o, time.Now())
	switch {
	case verb == Leave:
		*o = Owner{}
	case (verb == Take || verb == Force) && !f.numb[id]:
		*o = Owner{Node: id, Holder: Holder, Epoch: uint64(time.Now().UnixNano())}
	}
}

func TestServicesGoWhereThereIsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{owners: make([]Owner, 6)}
		want := func(when string, counts [3]int64) {
			t.Helper()
			f.pass(15 * time.Second)
			if got := [3]int64{f.count(1), f.count(2), f.count(3)}; got != counts {
				t.Fatalf("%s: %d, want %d", when, got, counts)
			}
		}
		want("the start", [3]int64{2, 2, 2})
		f.quiet[3] = true
		want("a failure", [3]int64{3, 3, 0})
		f.quiet[3] = false
		want("a return", [3]int64{3, 3, 0})
		for dir, o := range f.owners {
			if o.Node == 2 {
				_ = f.HandOver(honeyant.Ino(dir), o.Epoch, 0)
			}
		}
		want("hand-overs", [3]int64{3, 0, 3})
		f.quiet[3], f.numb[2] = true, true
		want("the best cannot take them", [3]int64{6, 0, 0})
	})
}

func TestAReleaseStartsOnItsApplicationsMachine(t *testing.T) {
	for _, c := range []struct {
		path string
		away time.Duration // the owner's runner
		want honeyant.NodeID
	}{
		{"/apps/shop", 3 * time.Second, 1},
		{"/apps/shop", returnTime + time.Second, 2},
		{"/shop", 3 * time.Second, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &fleet{owners: make([]Owner, 1), path: c.path}
			f.pass(time.Minute)
			f.changes++
			f.owners[0], f.quiet[1] = Owner{}, true
			f.pass(c.away)
			f.quiet[1] = false
			f.pass(time.Second)
			if f.owners[0].Node != c.want {
				t.Errorf("%+v: it runs on %s", c, f.owners[0].Node)
			}
		})
	}
}

func TestAnUnreachedOwnerLeavesWithABrake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{owners: make([]Owner, 1)}
		step := func(when string, d time.Duration, want honeyant.NodeID, unreached ...honeyant.NodeID) {
			t.Helper()
			f.SetUnreached(unreached)
			f.pass(d)
			if f.owners[0].Node != want {
				t.Fatalf("%s: it runs on %s", when, f.owners[0].Node)
			}
		}
		step("the start", time.Minute, 1)
		step("a hiccup", 15*time.Second, 1, 1)
		step("its end", time.Second, 1)
		step("none is better", time.Minute, 1, 1, 2, 3)
		for range 10 {
			f.quiet[1] = true
			step("a late report", 3*time.Second, 1, 1)
			f.quiet[1] = false
			step("it is busy", 10*time.Second, 1, 1)
		}
		step("a closed port", 15*time.Second, 3, 1, 2)
		step("the fault follows the service", 9*time.Minute, 3, 3)
		step("much later", 2*time.Minute, 1, 3)
	})
}

// lostTake is a colony whose take succeeds, but does not answer.
type lostTake struct {
	Colony
	owns atomic.Bool
}

func (c *lostTake) Report(context.Context, bool) (Order, error) {
	if c.owns.Load() {
		return Order{Verb: Keep, Epoch: 7}, nil
	}
	return Order{Verb: Take}, nil
}

func (c *lostTake) Take(ctx context.Context, _ bool) (uint64, error) {
	c.owns.Store(true)
	<-ctx.Done()
	return 0, ctx.Err()
}

func (c *lostTake) Release(_ context.Context, epoch uint64) error {
	c.owns.Store(epoch != 7)
	return nil
}

func TestAStopDuringATakeReleasesTheDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, signals := new(lostTake), make(chan os.Signal, 1)
		time.AfterFunc(time.Second, func() { signals <- syscall.SIGTERM })
		_, err := (&Runner{Colony: c, Timeout: DefaultTimeout, Signals: signals, Say: func(string) {}}).Run(t.Context())
		if err != nil || c.owns.Load() {
			t.Errorf("%v, and the machine owns it: %t", err, c.owns.Load())
		}
	})
}

// fencing has a stranger fenced all the time, and the command for a moment and then for good.
type fencing struct {
	*slowStop
	began time.Time
}

func (c fencing) Activity(context.Context) (Activity, error) {
	if age := time.Since(c.began); age == 2*checkEvery || age >= time.Minute {
		return Activity{Fenced: []int{1, 2}}, nil
	}
	return Activity{Fenced: []int{1}}, nil
}

type endLog struct {
	Colony
	all []End
}

func (c *endLog) Ended(_ context.Context, e End) (int, error) {
	c.all = append(c.all, e)
	return 0, nil
}

func TestACommandThatStaysFencedIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fencing{&slowStop{started: make(chan struct{}), ended: make(chan Outcome, 1)}, time.Now()}
		close(c.started)
		run := &tenure{epoch: 1, Runner: &Runner{Colony: c, Timeout: DefaultTimeout, Say: func(string) {},
			Processes: func(context.Context) []int { return []int{2} }}}
		out := run.follow(t.Context(), slowProcess{c.slowStop})
		if after := time.Since(c.began) - 10*time.Minute; after != time.Minute+checkEvery || run.exited(out) || run.leaving {
			t.Errorf("stopped after %s: %q", after, run.hung)
		}
		ends := new(endLog)
		run.Colony = ends
		run.account(t.Context(), out, time.Minute, answer{Order: Order{Board: 1}})
		if len(ends.all) > 0 {
			t.Errorf("the restart leaves a problem: %+v", ends.all)
		}
	})
}

func TestARecipeServesFromItsGreetingOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		h := &Health{Greets: func() bool { return time.Since(began).Truncate(time.Minute) == time.Minute }}
		h.answers.Store(true)
		go h.awaitGreeting(t.Context())
		for i, want := range []bool{false, true, true} { // it recovers, is ready, is full
			time.Sleep(50 * time.Second)
			if h.Serves() != want {
				t.Errorf("step %d: want %t", i, want)
			}
		}
	})
}

func TestARemovedServiceWithoutAPortLeavesNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Scheduler
		r := Report{Node: 1, Standing: MachineState{Version: 1}, Stored: Stored{Version: 1}}
		want := func(when string, count int) {
			b.Report(r, holdingOwner, time.Now())
			b.Ended(End{Node: 1, Epoch: 1, Kind: Killed})
			if problems := b.List()[0].Problems; len(problems) != count || len(b.Records()) != count {
				t.Errorf("%s: %+v and %+v", when, problems, b.Records())
			}
		}
		want("stored", 1)
		r.Stored.Version = 0
		want("removed", 0)
		r.Standing.Version = 0
		want("honeyant run has taken its place", 1)
	})
}

func TestAnApplicationThatHasStayedCanBeHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{owners: make([]Owner, 1), path: "/apps/shop"}
		f.pass(time.Minute)
		f.changes++
		f.pass(time.Minute)
		_ = f.HandOver(0, f.owners[0].Epoch, 3)
		f.pass(4 * time.Second)
		if f.owners[0].Node != 3 {
			t.Errorf("it runs on %s", f.owners[0].Node)
		}
	})
}
