// This file requests a job's run for a person. The run is claimed like a scheduled one, so the two
// exclude each other. If AskForRun returns without a run, its request has been withdrawn or
// claimed.

package spec

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// startDeadline is how long AskForRun waits for a machine. It outlasts a fail-over.
	startDeadline = 45 * time.Second
	// askDeadline bounds one of its questions, and silenceDeadline a row of unanswered ones.
	askDeadline     = 5 * time.Second
	silenceDeadline = 2 * time.Minute
)

// AskForRun has a job run now, and returns that run when it has ended. It says what it waits for.
func AskForRun(ctx context.Context, colony registry.Client, id JobID, say func(string)) (JobRun, error) {
	a := asker{colony: colony, id: id, say: say}
	if err := a.request(ctx); err != nil {
		return JobRun{}, err
	}
	run, err := a.await(ctx, startDeadline, func(r *JobRun) bool { return r != nil })
	if run == nil {
		run, err = a.withdraw(context.WithoutCancel(ctx), err)
	}
	if run == nil {
		return JobRun{}, err
	}
	say("It runs on " + run.Machine + ".")
	run, err = a.await(ctx, 0, func(r *JobRun) bool { return r == nil || r.Result != "" })
	switch {
	case err != nil:
		return JobRun{}, fmt.Errorf("stopped waiting, and the run goes on; see: honeyant app job ls %s: %w", id.App, err)
	case run == nil:
		return JobRun{}, fmt.Errorf("the %s was removed meanwhile", id.Words())
	}
	return *run, nil
}

type asker struct {
	colony registry.Client
	id     JobID
	mine   string // the request's ID
	say    func(string)
	said   []string // the obstacles
}

func (a *asker) request(ctx context.Context) error {
	if _, err := LoadJob(ctx, a.colony, a.id); err != nil {
		return err
	}
	live, unlisted := ListLiveApps(ctx, a.colony)
	now, err := LeaderTime(ctx, a.colony)
	if err := errors.Join(unlisted, err); err != nil {
		return err
	}
	if _, found := live[a.id.App]; !found {
		return fmt.Errorf("%s is not live, so its jobs rest; deploy it first", a.id.App)
	}
	a.mine = rand.Text()
	return UpdateJobState(ctx, a.colony, a.id, func(s *JobState) error {
		switch {
		case a.find(s) != nil: // an answer was lost
		case s.Running != nil:
			return fmt.Errorf("the %s runs already, on %s since %s; see: honeyant app job ls %s", a.id.Words(), s.Running.Machine, ScheduleTime(s.Running.Began), a.id.App)
		case s.Request != nil && s.Request.ID != a.mine && now.Sub(s.Request.At).Abs() < startDeadline:
			return fmt.Errorf("somebody has just asked for a run of the %s; see: honeyant app job ls %s", a.id.Words(), a.id.App)
		default:
			s.Request = &RunRequest{ID: a.mine, At: now}
		}
		return nil
	})
}

func (a *asker) find(s *JobState) *JobRun {
	if s.Running != nil && s.Running.Asked == a.mine {
		return s.Running
	}
	if i := slices.IndexFunc(s.Past, func(r JobRun) bool { return r.Asked == a.mine }); i >= 0 {
		return &s.Past[i]
	}
	return nil
}

// await returns the run once done accepts it, or nil after a limit other than 0.
func (a *asker) await(ctx context.Context, limit time.Duration, done func(*JobRun) bool) (*JobRun, error) {
	began, heard := time.Now(), time.Now()
	for pause := time.Duration(0); limit == 0 || time.Since(began) < limit; {
		run, err := a.look(ctx)
		switch {
		case err == nil && done(run):
			return run, nil
		case err == nil:
			heard = time.Now()
		case time.Since(heard) > silenceDeadline:
			return nil, err
		}
		pause = wait.Next(pause, 50*time.Millisecond, time.Second)
		if err := wait.For(ctx, pause); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (a *asker) look(ctx context.Context) (*JobRun, error) {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	e, unread := a.colony.Get(ctx, a.id.StateKey())
	now, err := LeaderTime(ctx, a.colony)
	s := DecodeJobState(e.Value)
	s.loseIfSilent(e.Modified, now)
	if text := s.Obstacle.Text; text != "" && !slices.Contains(a.said, text) {
		a.said = append(a.said, text)
		a.say("Waiting. " + text)
	}
	return a.find(&s), errors.Join(unread, err)
}

// withdraw returns the run if a machine has claimed it at the last moment.
func (a *asker) withdraw(ctx context.Context, cause error) (run *JobRun, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	var why string
	err := UpdateJobState(ctx, a.colony, a.id, func(s *JobState) error {
		run, why = a.find(s), strings.TrimSpace(s.Obstacle.Text+" "+s.Obstacle.Do)
		if s.Request != nil && s.Request.ID == a.mine {
			s.Request = nil
		}
		return nil
	})
	if err := errors.Join(cause, err); err != nil {
		return run, err
	}
	if why == "" {
		why = "It needs a machine that allows services. If the application has a service, that must run. See: honeyant status"
	}
	return run, honeyant.E("", honeyant.Unavailable, "", fmt.Errorf("no machine has started the %s. %s", a.id.Words(), why))
}
