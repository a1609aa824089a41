// This file runs a job while it renews its claim. The guard lets the command run only for permit
// after the sending of a renewal that the leader has stored. So a run ends even on a machine that
// is cut off.

package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// permit outlasts an election and a restart of the daemon. Twice that is within
	// spec.RunLostAfter, since an order may reach the guard as late as the one before it runs
	// out.
	permit = 25 * time.Second
	// renewPace is the time between renewals, and jobRetryPace that after one that has failed.
	renewPace    = 5 * time.Second
	jobRetryPace = time.Second
	// callDeadline ends the wait for a dead leader.
	callDeadline = 4 * time.Second
)

var (
	errNotDue    = errors.New("no run is due, or another machine has it")
	errClaimGone = errors.New("the colony has given the run up")
)

// JobProcess is a started command. See failover.Guard.
type JobProcess interface {
	Extend(until time.Time)
	Stop()
	Kill()
	Ended() <-chan failover.Outcome
}

// StartJob runs a command under a guard, which kills it at the given time.
type StartJob func(until time.Time) (JobProcess, error)

// JobRunner carries out one run of a job.
type JobRunner struct {
	Colony  registry.Client // its Call also reaches service.owner
	Job     spec.JobID
	Self    honeyant.NodeID
	Machine string      // its name
	Allowed func() bool // its root allows services
	// Prepare returns why this machine cannot run the command now, if so.
	Prepare func(ctx context.Context, live spec.LiveApp, j *spec.Job) (StartJob, *spec.Problem)
	Say     func(string)

	id      string // of the run
	stopped bool   // the command has been asked to end

	// Only a worker's run has these.
	release   spec.Release
	redefined chan struct{} // is woken when its application's definitions may have changed
}

// ending is how a run has ended, or will.
type ending struct {
	result spec.RunResult
	code   int
	why    string
}

// Run does nothing unless a run is due and it can claim that. The end of ctx stops the command.
func (r *JobRunner) Run(ctx context.Context) error {
	if r.Job.Worker {
		return r.runWorker(ctx)
	}
	j, start, err := r.prepare(ctx)
	if start == nil {
		return err
	}
	r.id = rand.Text()
	var sent time.Time
	var removed, halted bool
	err = persist(ctx, permit, func(ctx context.Context) (err error) {
		sent = time.Now()
		if err := r.claim(ctx, &j); err != nil {
			return err
		}
		removed, err = r.wasRemoved(ctx, &j)
		if err == nil {
			halted, err = r.wasHalted(ctx)
		}
		return err
	})
	if errors.Is(err, errNotDue) {
		return nil
	}
	if err != nil {
		return err
	}
	if removed {
		return persist(context.WithoutCancel(ctx), spec.RunLostAfter, r.withdraw)
	}
	end := ending{result: spec.RunStopped, why: "Its application was stopped before the run began."}
	if !halted {
		r.Say("starts")
		end = r.execute(ctx, start, sent)
	}
	r.Say(strings.TrimSpace(fmt.Sprintf("%s. %s", end.result, end.why)))
	return persist(context.WithoutCancel(ctx), spec.RunLostAfter, func(ctx context.Context) error { return r.record(ctx, end) })
}

// persist tries again while the colony does not answer, for up to limit.
func persist(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	for began := time.Now(); ; {
		err := once(ctx, try)
		if err == nil || errors.Is(err, errNotDue) || time.Since(began) > limit || wait.For(ctx, jobRetryPace) != nil {
			return err
		}
	}
}

func once(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	return try(ctx)
}

// prepare returns no StartJob if this machine is not to run the job now.
func (r *JobRunner) prepare(ctx context.Context) (j spec.Job, start StartJob, err error) {
	ctx, cancel := context.WithTimeout(ctx, permit)
	defer cancel()
	j, err = spec.LoadJob(ctx, r.Colony, r.Job)
	if err != nil {
		return j, nil, err
	}
	all, err := spec.ListLiveApps(ctx, r.Colony)
	live, isLive := all[j.App]
	if err != nil || !isLive || !r.Allowed() {
		return j, nil, err
	}
	here, err := isPlace(ctx, r.Colony, live, r.Self)
	if !here {
		return j, nil, err
	}
	migrating, err := spec.IsMigrating(ctx, r.Colony, j.App)
	if err != nil {
		return j, nil, err
	}
	lack := &spec.Problem{Text: "a restore of the application was under way"}
	if migrating {
		lack.Text = "a migration of the application was under way"
	} else if !isPaused(live) {
		start, lack = r.Prepare(ctx, live, &j)
	}
	if lack != nil {
		return j, nil, noteObstacle(ctx, r.Colony, r.Job, LackOn(r.Machine, *lack))
	}
	return j, start, nil
}

// LackOn turns what a machine lacks into sentences.
func LackOn(machine string, lack spec.Problem) spec.Problem {
	return spec.Problem{Text: fmt.Sprintf("On %s: %.400s.", machine, lack.Text), Do: lack.Do}
}

func (r *JobRunner) isMine(s *spec.JobState) bool { return s.Running != nil && s.Running.ID == r.id }

func (r *JobRunner) claim(ctx context.Context, j *spec.Job) error {
	when, unreadable := spec.ParseSchedule(j.Schedule)
	now, err := spec.LeaderTime(ctx, r.Colony)
	if err := errors.Join(unreadable, err); err != nil {
		return err
	}
	return spec.UpdateJobState(ctx, r.Colony, r.Job, func(s *spec.JobState) error {
		if r.isMine(s) { // the answer to an earlier try was lost
			s.Renewals++
			return nil
		}
		missed, due := s.Advance(j, when, now)
		if s.Running != nil || due.IsZero() && s.Request == nil {
			return errNotDue
		}
		if !missed.IsZero() {
			s.Miss(missed)
		}
		s.Claim(spec.JobRun{ID: r.id, Due: due, Node: r.Self.String(), Machine: r.Machine, Began: now})
		return nil
	})
}

// wasRemoved must follow the claim: a removal finds the claim, or else this finds the removal.
func (r *JobRunner) wasRemoved(ctx context.Context, j *spec.Job) (bool, error) {
	now, err := spec.LoadJob(ctx, r.Colony, r.Job)
	if errors.Is(err, honeyant.NotExist) {
		return true, nil
	}
	return !now.Since.Equal(j.Since), err
}

// wasHalted must follow the claim too: a restore or a migration waits only for those that it finds.
func (r *JobRunner) wasHalted(ctx context.Context) (bool, error) {
	all, err := spec.ListLiveApps(ctx, r.Colony)
	live, isLive := all[r.Job.App]
	if err != nil || !isLive || isPaused(live) {
		return true, err
	}
	return spec.IsMigrating(ctx, r.Colony, r.Job.App)
}

// withdraw ends a claim without a run. Where no job is left, no scheduler would remove its state.
func (r *JobRunner) withdraw(ctx context.Context) error {
	_, err := spec.LoadJob(ctx, r.Colony, r.Job)
	if !errors.Is(err, honeyant.NotExist) {
		return r.record(ctx, ending{result: spec.RunStopped, why: "The job was replaced before the run began."})
	}
	return r.Colony.Update(ctx, r.Job.StateKey(), func(stored []byte) ([]byte, error) {
		if s := spec.DecodeJobState(stored); r.isMine(&s) {
			return nil, nil
		}
		return stored, nil
	})
}

// execute returns when the command and its descendants are gone. sent is the time of the claim.
func (r *JobRunner) execute(ctx context.Context, start StartJob, sent time.Time) ending {
	p, err := start(sent.Add(permit))
	if err != nil {
		return ending{result: spec.RunFailed, why: fmt.Sprintf("It could not start on %s: %.400s.", r.Machine, err)}
	}
	began := time.Now()
	var cut ending // why it was stopped
	stop := func(e ending) {
		if cut == (ending{}) && e != (ending{}) {
			cut, r.stopped = e, true
			p.Stop()
		}
	}
	signalled := ctx.Done()
	ctx = context.WithoutCancel(ctx)
	for {
		select {
		case out := <-p.Ended():
			isShort := time.Since(began) < spec.ShortRun
			out.Forked = out.Forked && isShort // else it has only left a helper
			if isShort && r.Job.Worker {
				return r.judgeShortRun(r.outcome(out, cut))
			}
			return r.outcome(out, cut)
		case <-signalled:
			signalled = nil
			stop(ending{result: spec.RunFailed, why: "It was stopped on " + r.Machine + ", by a shutdown or a person."})
		case <-r.redefined:
			stop(r.reasonToStop(ctx, false))
		case <-time.After(jobRetryPace):
		}
		// After a suspend, only the wall clock has gone on.
		if max(time.Since(sent), time.Since(sent.Round(0))) < renewPace {
			continue
		}
		asked := time.Now()
		removed, err := r.renew(ctx)
		switch {
		case errors.Is(err, errClaimGone):
			p.Kill()
		case err == nil:
			sent = asked
			p.Extend(sent.Add(permit))
			stop(r.reasonToStop(ctx, removed))
		}
	}
}

func (r *JobRunner) renew(ctx context.Context) (removed bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	err := spec.UpdateJobState(ctx, r.Colony, r.Job, func(s *spec.JobState) error {
		if !r.isMine(s) {
			return errClaimGone
		}
		s.Renewals++
		removed = s.Removed
		return nil
	})
	return removed, err
}

// reasonToStop returns a zero ending if the run may go on, or if it cannot tell.
func (r *JobRunner) reasonToStop(ctx context.Context, removed bool) ending {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	all, err := spec.ListLiveApps(ctx, r.Colony)
	live, isLive := all[r.Job.App]
	owner, _ := ownerOf(ctx, r.Colony, live) // then it is 0
	switch {
	case removed:
		return ending{result: spec.RunStopped, why: "The job was removed."}
	case !r.Allowed():
		return ending{result: spec.RunFailed, why: "It was stopped, since " + r.Machine + " no longer allows services."}
	case err != nil:
	case r.isOutdated(live):
		return outdated
	case !isLive || isPaused(live):
		return ending{result: spec.RunStopped, why: "Its application was removed or restored, or is being migrated."}
	case owner != 0 && owner != r.Self:
		return ending{result: spec.RunFailed, why: "It was stopped, since its application has moved away from " + r.Machine + "."}
	}
	return ending{}
}

func (r *JobRunner) outcome(out failover.Outcome, cut ending) ending {
	switch {
	case out.Killed:
		return ending{spec.RunLost, out.Code, "It was killed, since " + r.Machine + " had lost touch with the colony. It may have done only a part of its work."}
	case cut != ending{}:
		return ending{cut.result, out.Code, cut.why}
	case out.Error != "":
		return ending{spec.RunFailed, out.Code, fmt.Sprintf("It could not run on %s: %.400s.", r.Machine, out.Error)}
	case out.Code != 0:
		return ending{spec.RunFailed, out.Code, fmt.Sprintf("It exited with code %d on %s.", out.Code, r.Machine)}
	case out.Forked && r.Job.Worker:
		return ending{result: spec.RunFailed, why: "It went into the background on " + r.Machine + ", but a worker must stay in the foreground."}
	}
	return ending{result: spec.RunOK}
}

func (r *JobRunner) record(ctx context.Context, end ending) error {
	now, err := spec.LeaderTime(ctx, r.Colony)
	if err != nil {
		return err
	}
	return spec.UpdateJobState(ctx, r.Colony, r.Job, func(s *spec.JobState) error {
		if !r.isMine(s) {
			return nil
		}
		s.End(now, end.result, end.code, spec.Problem{Text: end.why})
		if r.Job.Worker && !r.stopped && (end.result == spec.RunOK || end.result == spec.RunFailed) {
			s.CountCrash()
		}
		return nil
	})
}
