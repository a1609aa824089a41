// This file defines a Runner, which stands by, takes the directory when the leader says so, and
// runs the command. The command runs only as long as the leader's last answer permits.

package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// DefaultTimeout outlasts a restart of the daemon and an election. With an election before it,
	// a fail-over still takes less than 10 s.
	DefaultTimeout = 6 * time.Second
	// LeastTimeout outlasts an election.
	LeastTimeout = 4 * time.Second
	// DefaultStopTimeout is how long a process may take to stop.
	DefaultStopTimeout = 30 * time.Second

	// pace is the least time between a standby's reports.
	pace = 250 * time.Millisecond
	// The owner reports at each ownerPace, and retryPace after a failure. The command outlasts an
	// absence of the colony for its timeout less these two and the margin.
	ownerPace = worker.Pulse / 2
	retryPace = 125 * time.Millisecond
	// margin is how long before the timeout the command is killed, so that it is gone by then.
	margin = 500 * time.Millisecond
	// releaseDeadline bounds the release. If that fails, another runner takes over by force.
	releaseDeadline = 10 * time.Second
	// departDeadline bounds the last report. Without that, the runner is missed after presentFor.
	departDeadline = 500 * time.Millisecond
)

// Colony is what a runner needs of its daemon, for one directory.
type Colony interface {
	Report(ctx context.Context, running bool) (Order, error)
	// Take returns 0 without an error if another machine owns the directory.
	Take(ctx context.Context, force bool) (epoch uint64, err error)
	Release(ctx context.Context, epoch uint64) error
	// Stay has the daemon release the directory after d, unless the machine takes it again.
	Stay(ctx context.Context, epoch uint64, d time.Duration) error
	// Ended returns how often the command has now exited in a row, on all machines.
	Ended(ctx context.Context, e End) (exits int, err error)
	// HandOver fails if no other machine stands by.
	HandOver(ctx context.Context, epoch uint64) error
	Activity(ctx context.Context) (Activity, error)
}

// Process is a started command. See Guard.
type Process interface {
	Extend(until time.Time)
	Signal(syscall.Signal)
	Stop()
	Kill()
	Started() <-chan struct{}
	Ended() <-chan Outcome
}

// Runner is one machine's part of a service.
type Runner struct {
	Colony      Colony
	Start       func(epoch uint64, until time.Time) (Process, error) // see StartGuard
	Timeout     time.Duration
	StopSignal  syscall.Signal // of the command's GuardSpec, as is StopTimeout
	StopTimeout time.Duration
	Signals     <-chan os.Signal // to pass on
	Say         func(string)
	Health      *Health // nil: no checks
	// Processes lists those of the command. Without it, a fenced one is not noticed.
	Processes func(context.Context) []int
	// Replaced reports whether the runner is stopped only to make way for one with a newer
	// definition. It may be nil.
	Replaced func() bool
	// Depart sends the last report, for which a pause waits. It may be nil.
	Depart func(context.Context)
	// IsCopy says that its Colony gives it no directory, so its messages name none.
	IsCopy bool

	said   string
	claims bool   // the machine may own the directory through this runner
	kill   End    // the latest
	toldTo uint64 // the scheduler that knows of it
}

// say does not repeat itself.
func (r *Runner) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != r.said {
		r.said = text
		r.Say(text)
	}
}

// Run stands by and runs the command in turns. It returns the exit code when the command ends by
// itself or after a signal, and 0 if a signal stops it on standby. Where the scheduler places the
// command, only a signal ends the runner.
func (r *Runner) Run(ctx context.Context) (code int, err error) {
	defer r.depart(ctx)
	for {
		t, err := r.standBy(ctx)
		if t == nil {
			return 0, err
		}
		out, err := t.serve(ctx)
		switch {
		case t.placed && t.exited(out) && !out.Stuck:
			if err != nil {
				r.say("%s", err)
			}
		case err != nil:
			return 0, err
		case t.stopping && out.Overdue:
			return KilledCode, nil
		case t.stopping || t.exited(out):
			return out.Code, nil
		}
	}
}

// depart is silent if the machine may own the directory, or a take may still be on its way.
func (r *Runner) depart(ctx context.Context) {
	if r.Depart == nil || r.claims {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, departDeadline)
	defer cancel()
	r.Depart(ctx)
}

// answer is the outcome of a report.
type answer struct {
	Order
	err   error
	until time.Time // how long the command may run if the order allows it
}

func (r *Runner) report(ctx context.Context, running bool) (a answer) {
	sent := time.Now()
	ctx, cancel := context.WithTimeout(ctx, r.Timeout/2)
	defer cancel()
	a.Order, a.err = r.Colony.Report(ctx, running)
	a.Timeout = max(a.Timeout, r.Timeout)
	a.until = sent.Add(a.Timeout - margin)
	return a
}

// owns reports whether the machine is still the owner of an epoch.
func (o Order) owns(epoch uint64) bool {
	return (o.Verb == Keep || o.Verb == Leave) && o.Epoch == epoch
}

// Permits returns for how long the order lets a command run, from when its report was sent.
func (o Order) Permits(r Report) time.Duration {
	if !o.owns(o.Epoch) {
		return 0
	}
	return max(o.Timeout, r.Timeout) - margin
}

// leave ends the runner's claim. If a next runner is to follow on its machine, the daemon delays
// the release until the stand-bys have had their turn to take over from a silent owner.
func (r *Runner) leave(ctx context.Context, epoch uint64, last answer) {
	if last.err == nil && last.Stay && r.Replaced != nil && r.Replaced() {
		limited, cancel := context.WithTimeout(ctx, r.Timeout/2)
		defer cancel()
		err := r.Colony.Stay(limited, epoch, last.Timeout+presentFor)
		if err == nil {
			return
		}
	}
	r.release(ctx, epoch)
}

// standBy returns when it is this machine's turn, or nil after a signal that stops.
func (r *Runner) standBy(ctx context.Context) (t *tenure, err error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	var epoch uint64
	go func() {
		defer close(done)
		t, err = r.awaitTenure(waiting, &epoch)
	}()
	for {
		select {
		case <-done:
			return t, err
		case s := <-r.Signals:
			if !IsStopSignal(s.(syscall.Signal)) {
				continue
			}
			cancel()
			<-done
			var last answer
			if r.claims {
				last = r.report(ctx, false)
			}
			if epoch == 0 && last.err == nil && last.owns(last.Epoch) { // the answer to a take was lost
				epoch = last.Epoch
			}
			if epoch != 0 {
				r.leave(ctx, epoch, last)
			}
			return nil, nil
		}
	}
}

// awaitTenure notes in epoch what it has taken. A report must confirm that before the command
// starts.
func (r *Runner) awaitTenure(ctx context.Context, epoch *uint64) (*tenure, error) {
	for {
		next := time.Now().Add(pace) // the scheduler may use that time up
		a := r.report(ctx, false)
		r.tellKill(ctx, a)
		err := a.err
		switch {
		case err != nil:
		case a.Placed && a.Verb == Leave:
			*epoch = 0
			r.release(ctx, a.Epoch)
		case a.Pause:
			r.claims = true
			r.say("no other machine would do better, so the command starts here again after a pause")
		case *epoch != 0 && a.owns(*epoch):
			return &tenure{Runner: r, epoch: *epoch, until: a.until, granted: a.Timeout, placed: a.Placed}, nil
		case a.Verb == Wait && a.Owner != "":
			r.say("standing by; the owner is %s", a.Owner)
		case a.Verb != Wait:
			before := *epoch
			*epoch, err = r.take(ctx, a.Verb == Force)
			if err == nil && *epoch != 0 && before == 0 {
				continue
			}
			if err == nil && *epoch == 0 && a.Owner != "" {
				r.say("standing by; the owner is %s", a.Owner)
			}
		}
		if lasting(err) {
			return nil, err
		}
		if err != nil && ctx.Err() == nil {
			r.say("waiting for the colony: %s", honeyant.Plain(err))
		}
		if err := wait.For(ctx, time.Until(next)); err != nil {
			return nil, err
		}
	}
}

// take ends in time for the next report. The first take of a large tree needs several calls.
func (r *Runner) take(ctx context.Context, force bool) (uint64, error) {
	limit := r.Timeout / 2
	if force { // the scheduler waits that long for its successor
		limit = r.Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.claims = true
	return r.Colony.Take(ctx, force)
}

// lasting reports whether trying again cannot help.
func lasting(err error) bool {
	kinds := []honeyant.Kind{honeyant.NotExist, honeyant.NotDir, honeyant.Invalid, honeyant.ReadOnly, honeyant.Permission, honeyant.NotPermitted, honeyant.Unsupported}
	return slices.ContainsFunc(kinds, func(k honeyant.Kind) bool { return errors.Is(err, k) })
}

func (r *Runner) release(ctx context.Context, epoch uint64) {
	ctx, cancel := context.WithTimeout(ctx, releaseDeadline)
	defer cancel()
	if err := r.Colony.Release(ctx, epoch); err != nil {
		r.say("cannot release the directory, so the next machine waits at least %s: %s", r.Timeout, honeyant.Plain(err))
		return
	}
	r.claims = false
	r.report(ctx, false) // if no other runner does, the scheduler would go on naming this owner
}

// tenure is one run of the command.
type tenure struct {
	*Runner
	epoch   uint64
	until   time.Time
	granted time.Duration // the timeout of the last order
	running atomic.Bool
	placed  bool // see Order

	stopping bool   // a signal has asked for it
	leaving  bool   // a hand-over has
	lost     bool   // the machine is no longer the owner
	hung     string // why the health check has stopped it
	fenced   bool   // that was the reason, which ends with the restart
}

// serve runs the command, and releases the directory unless it had to kill it, or restarts it.
func (t *tenure) serve(ctx context.Context) (out Outcome, err error) {
	if !t.IsCopy {
		t.say("starting the command, epoch %d", t.epoch)
	}
	p, err := t.Start(t.epoch, t.until)
	began := time.Now()
	if err == nil {
		out = t.follow(ctx, p)
	} else {
		out.Error = err.Error()
	}
	ran := time.Since(began)
	if t.Health != nil {
		t.Health.answers.Store(false)
		t.Health.greeted.Store(false)
	}
	expired := out.Killed && !t.leaving
	var last answer
	if !expired && !t.lost { // the scheduler must know of the end; the cause may have been the fence
		last = t.report(ctx, false)
		t.lost = last.err == nil && !last.owns(t.epoch)
	}
	t.account(ctx, out, ran, last) // before the release, so that a hand-over learns of a kill
	switch {
	case out.Stuck: // only another machine's fence stops them, so there is no release
		return out, errors.New("some processes of the command outlive SIGKILL; look for them with ps")
	case t.lost:
		t.say("the command has ended: another machine takes over")
	case t.hung != "" && !t.leaving && !t.stopping && out.Error == "":
	case t.placed && t.exited(out): // the next order says where it starts
	case t.stopping && !expired:
		t.leave(ctx, t.epoch, last)
	case !expired:
		t.release(ctx, t.epoch)
	}
	switch {
	case err != nil:
		return out, err
	case out.Error != "":
		return out, errors.New(out.Error)
	case out.Forked && t.exited(out):
		return out, errors.New("the command went into the background, so its processes were stopped. " + StayInForeground)
	}
	return out, nil
}

// exited reports whether the command has ended although nobody asked for that.
func (t *tenure) exited(out Outcome) bool {
	return !out.Killed && !t.stopping && !t.leaving && !t.lost && t.hung == ""
}

// follow passes signals and orders to the command until it has ended.
func (t *tenure) follow(ctx context.Context, p Process) Outcome {
	var checks sync.WaitGroup
	defer checks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	checking, endChecks := context.WithCancel(ctx)
	defer endChecks()
	answers, hangs := make(chan answer), make(chan hang, 2)
	news := make(chan struct{}, 1)
	if t.Health != nil {
		t.Health.news = news
	}
	go func() {
		for pause := pace; reportIsDue(ctx, pause, news); {
			a := t.report(ctx, t.running.Load())
			select {
			case answers <- a:
			case <-ctx.Done():
			}
			pause = worker.UntilNext(ownerPace)
			if a.err != nil {
				pause = retryPace
			}
		}
	}()
	for started := p.Started(); ; {
		if t.stopping || t.leaving { // a database closes its port long before it has stopped
			endChecks()
		}
		select {
		case out := <-p.Ended():
			return out
		case <-started:
			started = nil
			t.running.Store(true)
			checks.Go(func() { t.watchFence(checking, hangs) })
			if t.Health != nil {
				checks.Go(func() { t.monitor(checking, hangs) })
				checks.Go(func() { t.Health.awaitGreeting(checking) })
			}
		case h := <-hangs:
			t.stopHung(p, h)
		case s := <-t.Signals:
			t.stopping = t.stopping || IsStopSignal(s.(syscall.Signal))
			p.Signal(s.(syscall.Signal))
		case a := <-answers:
			switch {
			case a.err != nil:
			case !a.owns(t.epoch):
				t.lost = true
				p.Kill()
			default:
				t.granted = a.Timeout
				p.Extend(a.until)
				if a.Verb == Leave && !t.leaving {
					t.sayLeaving()
					t.leaving = true
					p.Stop()
				}
			}
		}
	}
}

func (t *tenure) sayLeaving() {
	if t.IsCopy {
		t.say("stopping the command, once it has finished its connections")
		return
	}
	t.say("stopping the command for a hand-over")
}
