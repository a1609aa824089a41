// This file defines workers, which are jobs that a release names and that are always due. Crashes
// are counted for one release, so each release and each restart begins with none.

package spec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// WorkerStatePrefix begins the keys of the workers' states.
	WorkerStatePrefix = registry.Locks + "workers/"
	// MostOfAWorker is the highest number of --scale.
	MostOfAWorker = 32
	// ManyCrashes in a row are a problem.
	ManyCrashes = 3
	// ShortRun is the least time between the starts of a worker that ends with 0, as some do after
	// each batch.
	ShortRun = 10 * time.Second

	// workerLabel tells a worker from a job in the name of a unit.
	workerLabel = "worker."
	// A failure after steadyRun begins a new row of crashes.
	steadyRun = time.Minute
	// The pause before a start doubles with each crash, up to longestPause.
	longestPause = 30 * time.Second
)

// plainLine matches a command line to which a shell would do nothing but split it.
var plainLine = lazyregexp.New(`^[\w./-]+( +[\w./:,=@%+-]+)*$`)

// shellWords begin a plain line, but name no program.
var shellWords = []string{"exec", "source", ".", "eval", "command"}

// LineCommand returns the command that runs a line. A plain one gets no shell, since sh drops
// variables with a dot in their name.
func LineCommand(line string) []string {
	words := strings.Fields(line)
	if plainLine.MatchString(line) && !slices.Contains(shellWords, words[0]) {
		return words
	}
	return []string{"sh", "-c", line}
}

// Label is its name among the jobs and workers of its application.
func (id JobID) Label() string {
	if id.Worker {
		return workerLabel + id.Name
	}
	return id.Name
}

// LabelledJob is the reverse of Label.
func LabelledJob(app, label string) JobID {
	name, isWorker := strings.CutPrefix(label, workerLabel)
	return JobID{App: app, Name: name, Worker: isWorker}
}

// LoadWorkers returns those of a release, by name. A release whose record is gone has none.
func LoadWorkers(ctx context.Context, colony registry.Client, named Release) ([]Job, error) {
	r, err := LoadRelease(ctx, colony, named.App, named.Number)
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Corrupt) {
		return nil, nil
	}
	return r.Workers(), err
}

// Workers returns those that the release runs, by name. They have no schedule.
func (r *ReleaseRecord) Workers() (all []Job) {
	if r.Spec.WorkersOff {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.Spec.Workers)) {
		first := Job{JobID: JobID{App: r.App, Name: name, Worker: true}, Command: LineCommand(r.Spec.Workers[name])}
		all = append(all, first)
		for n := 2; n <= min(r.Spec.Scale[name], MostOfAWorker); n++ {
			next := first
			next.Name = fmt.Sprint(name, ".", n)
			all = append(all, next)
		}
	}
	return all
}

// BaseName is the name without the number that tells several of one worker apart, as in mail.2.
func (id JobID) BaseName() string {
	name, number, _ := strings.Cut(id.Name, ".")
	if _, err := strconv.ParseUint(number, 10, 8); err != nil || !id.Worker {
		return id.Name
	}
	return name
}

// NextStart returns when a worker that does not run may start with a release.
func (s *JobState) NextStart(r Release, now time.Time) time.Time {
	last := s.Last()
	switch {
	case s.Release != r || last.Ended.After(now) || last.Began.After(now): // that was another leader's clock
	case s.Crashes > 0:
		return last.Ended.Add(wait.Nth(s.Crashes-1, time.Second, longestPause))
	case last.Result == RunOK && now.Sub(last.Began) < ShortRun:
		return last.Began.Add(ShortRun)
	}
	return now
}

// ClaimWorker begins a worker's run.
func (s *JobState) ClaimWorker(run JobRun, r Release) {
	if s.Release != r {
		s.Release, s.Crashes, s.Past = r, 0, nil
	}
	s.Claim(run)
}

// CountCrash follows the End of a run that the worker itself has ended.
func (s *JobState) CountCrash() {
	last := s.Last()
	switch {
	case last.Result == RunOK:
		s.Crashes = 0
	case last.Ended.Sub(last.Began) >= steadyRun:
		s.Crashes = 1
	default:
		s.Crashes++
	}
}

// WorkerState is how a worker fares.
type WorkerState string

// The states.
const (
	WorkerRunning  WorkerState = "running"
	WorkerWaiting  WorkerState = "waiting" // for its release, a machine, or its next start
	WorkerStopping WorkerState = "stopping"
	WorkerCrashing WorkerState = "crashing" // ManyCrashes or more, also while it runs again
)

// WorkerStatus is a worker as people see it. It lacks the command, which may hold a secret.
type WorkerStatus struct {
	App     string      `json:"app"`
	Name    string      `json:"name"`
	State   WorkerState `json:"state"`
	Machine string      `json:"machine,omitempty"` // on which it runs now
	Since   time.Time   `json:"since,omitzero"`
	Crashes int         `json:"crashes,omitempty"` // in a row
	Why     Problem     `json:"why,omitzero"`      // of the last crash, or of the wait
}

// Words names it in a sentence.
func (w *WorkerStatus) Words() string { return JobID{App: w.App, Name: w.Name, Worker: true}.Words() }

// JudgeWorker returns how a worker of the live release fares, from the entry of its state.
func JudgeWorker(id JobID, state registry.Entry, live Release, now time.Time) WorkerStatus {
	s := DecodeJobState(state.Value)
	s.loseIfSilent(state.Modified, now)
	w := WorkerStatus{App: id.App, Name: id.Name, State: WorkerWaiting, Why: s.Obstacle}
	if s.Running != nil {
		w.State, w.Machine, w.Since = WorkerStopping, s.Running.Machine, s.Running.Began
	}
	if s.Release != live {
		return w
	}
	last := s.Last()
	restarts := last.Result == RunOK && s.Crashes == 0 && now.Sub(last.Ended) < 2*ShortRun
	if s.Running != nil || restarts {
		w.State = WorkerRunning
	}
	if s.Crashes == 0 || s.Running != nil && now.Sub(w.Since) >= steadyRun {
		return w
	}
	w.Crashes = s.Crashes
	if w.Why.Text == "" {
		w.Why = last.Why
	}
	if s.Crashes >= ManyCrashes {
		w.State = WorkerCrashing
	}
	return w
}

// ListWorkers returns how the workers of a release fare. now is the leader's time.
func ListWorkers(ctx context.Context, colony registry.Client, live Release, now time.Time) (all []WorkerStatus, _ error) {
	workers, err := LoadWorkers(ctx, colony, live)
	if err != nil {
		return nil, err
	}
	for _, w := range workers {
		state, err := colony.Get(ctx, w.StateKey())
		if err != nil {
			return nil, err
		}
		all = append(all, JudgeWorker(w.JobID, state, live, now))
	}
	return all, nil
}

// ClaimedWorker returns the name of a worker that may still run, of whatever release, or "".
func ClaimedWorker(ctx context.Context, colony registry.Client, app string) (string, error) {
	prefix := fmt.Sprint(WorkerStatePrefix, app, "/")
	states, err := colony.List(ctx, prefix)
	if err != nil || len(states) == 0 {
		return "", err
	}
	now, err := LeaderTime(ctx, colony)
	if err != nil {
		return "", err
	}
	for _, e := range states {
		s := DecodeJobState(e.Value)
		s.loseIfSilent(e.Modified, now) // no machine may be left to end the claim
		if s.Running != nil {
			return strings.TrimPrefix(e.Key, prefix), nil
		}
	}
	return "", nil
}
