// This file defines a job's state, which changes only by compare-and-swap, since all machines may
// try to start a run. One change both claims a run and settles its due time, so there is at most
// one claim.

package spec

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
)

const (
	// RunLate is how long after its due time a run may start, unless the next one is due before.
	RunLate = 10 * time.Minute
	// RunLostAfter is how long a claim must stay unchanged before another machine ends it.
	RunLostAfter = time.Minute
	// KeptRuns bounds JobState.Past.
	KeptRuns = 10

	// wrongClock is how far ahead of the leader a settled time is believed. A leader whose clock
	// was years ahead must not silence the job for that long.
	wrongClock = time.Hour
	// walked bounds the past in which Advance looks at each due time.
	walked = 2 * time.Hour
)

// RunResult is how a run has ended.
type RunResult string

// The results. All but the first two raise an alert.
const (
	RunOK      RunResult = "ok"
	RunStopped RunResult = "stopped" // since a person has removed or restored something
	RunFailed  RunResult = "failed"
	RunMissed  RunResult = "missed" // also stands for the due times after it, up to the next run
	RunLost    RunResult = "lost"   // with its machine
)

// JobRun is one run of a job, or a missed one.
type JobRun struct {
	ID      string    `json:"id,omitempty"`
	Due     time.Time `json:"due,omitzero"`    // zero if only a person has asked for it
	Asked   string    `json:"asked,omitempty"` // the ID of that RunRequest
	Node    string    `json:"node,omitempty"`
	Machine string    `json:"machine,omitempty"` // that node's name
	Began   time.Time `json:"began,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`

	Result RunResult `json:"result,omitempty"`
	Code   int       `json:"exit_code,omitempty"`
	Why    Problem   `json:"why,omitzero"` // in sentences; never the command's output
}

// RunRequest is a person's wish for a run.
type RunRequest struct {
	ID string    `json:"id"`
	At time.Time `json:"at"`
}

// JobState is what the machines share of a job.
type JobState struct {
	Settled  time.Time   `json:"settled,omitzero"` // no due time up to this one will run
	Request  *RunRequest `json:"request,omitempty"`
	Running  *JobRun     `json:"running,omitempty"` // the claim
	Renewals int         `json:"renewals,omitempty"`
	Removed  bool        `json:"removed,omitempty"` // the job was, so the claimed run is to stop
	Past     []JobRun    `json:"past,omitempty"`    // the newest last

	// Obstacle is why a machine has not started the run that is due.
	Obstacle Problem `json:"obstacle,omitzero"`

	// Only a worker has these. Release is that of its last claim.
	Release Release `json:"release,omitzero"`
	Crashes int     `json:"crashes,omitempty"` // in a row
}

// DecodeJobState takes a damaged state for none, so that the job goes on.
func DecodeJobState(stored []byte) (s JobState) {
	if json.Unmarshal(stored, &s) != nil {
		return JobState{}
	}
	return s
}

// UpdateJobState stores what edit makes of a state. edit may run several times.
func UpdateJobState(ctx context.Context, colony registry.Client, id JobID, edit func(*JobState) error) error {
	return colony.Update(ctx, id.StateKey(), func(stored []byte) ([]byte, error) {
		s := DecodeJobState(stored)
		if err := edit(&s); err != nil {
			return nil, err
		}
		return json.Marshal(s)
	})
}

// Last returns the newest of the past runs, or a zero one.
func (s *JobState) Last() JobRun {
	if len(s.Past) == 0 {
		return JobRun{}
	}
	return s.Past[len(s.Past)-1]
}

// Advance settles the due times for which it is too late, and returns the first of them. It also
// returns the one that may start now. Either may be zero.
func (s *JobState) Advance(j *Job, when Schedule, now time.Time) (missed, due time.Time) {
	if s.Request != nil && now.Sub(s.Request.At).Abs() > RunLate { // its command was killed
		s.Request = nil
	}
	if j.Off {
		return missed, due
	}
	s.Settled = s.believed(j, now)
	for t := when.Next(s.Settled); !t.After(now); t = when.Next(latest(t, now.Add(-walked))) {
		if now.Sub(t) <= RunLate && when.Next(t).After(now) {
			return missed, t
		}
		if missed.IsZero() {
			missed = t
		}
		s.Settled = t
	}
	return missed, time.Time{}
}

// believed returns the settled time. After a wrong clock, the job goes on from now.
func (s *JobState) believed(j *Job, now time.Time) time.Time {
	isWrong := func(t time.Time) bool { return t.Sub(now) > wrongClock }
	switch {
	case isWrong(s.Settled), s.Settled.IsZero() && isWrong(j.Since):
		return now.Add(-time.Minute)
	case isWrong(j.Since):
		return s.Settled
	}
	return latest(s.Settled, j.Since)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Miss records a due time that has got no run.
func (s *JobState) Miss(due time.Time) {
	why := s.Obstacle
	if s.Running != nil || s.Last().Ended.After(due) && s.Last().Result != RunLost {
		why = Problem{Text: "The run before it had not ended.", Do: "Give it a wider schedule. To stop a run that hangs, remove the job and add it again."}
	}
	s.record(JobRun{Due: due, Result: RunMissed, Why: why})
}

// Claim begins a run. It also answers a request.
func (s *JobState) Claim(r JobRun) {
	if s.Request != nil {
		r.Asked = s.Request.ID
	}
	s.Running, s.Settled, s.Request, s.Obstacle = &r, latest(s.Settled, r.Due), nil, Problem{}
}

// End records the end of the claimed run.
func (s *JobState) End(now time.Time, result RunResult, code int, why Problem) {
	r := *s.Running
	r.Ended, r.Result, r.Code, r.Why = now, result, code, why
	s.Running, s.Renewals, s.Removed = nil, 0, false
	s.record(r)
}

// Lose ends a claim that is not renewed any more.
func (s *JobState) Lose(now time.Time) {
	s.End(now, RunLost, 0, Problem{Text: s.Running.Machine + " failed or was cut off during the run, so it may have done only a part of its work."})
}

func (s *JobState) record(r JobRun) {
	s.Past = append(slices.Clone(s.Past[max(0, len(s.Past)+1-KeptRuns):]), r)
}
