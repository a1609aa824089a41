// This file derives a job's status from its records and the time alone. So it shows a missed or
// lost run even while every machine that could run the job is down.

package spec

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
)

// JobStatus is a job as people see it. It lacks the command, which may hold a secret.
type JobStatus struct {
	JobID
	Schedule string    `json:"schedule"`
	Next     time.Time `json:"next,omitzero"`
	Rests    bool      `json:"rests,omitempty"` // its application is not live
	Off      bool      `json:"off,omitempty"`
	Running  *JobRun   `json:"running,omitempty"`
	Past     []JobRun  `json:"past,omitempty"` // the newest first
}

// ListedJob is a job for those who may see its command.
type ListedJob struct {
	JobStatus
	Command []string `json:"command"`
}

// ListJobs returns the jobs of an application, or all for "", by name.
func ListJobs(ctx context.Context, colony registry.Client, app string) ([]ListedJob, error) {
	if app != "" {
		app += "/"
	}
	all := []ListedJob{}
	defined, err := registry.ListJSON[Job](ctx, colony, registry.Jobs+app)
	if err != nil || len(defined) == 0 {
		return all, err
	}
	states, unread := colony.List(ctx, JobStatePrefix+app)
	live, unlisted := ListLiveApps(ctx, colony)
	now, err := LeaderTime(ctx, colony)
	if err := errors.Join(unread, unlisted, err); err != nil {
		return nil, err
	}
	for _, j := range defined {
		var state registry.Entry
		if i := slices.IndexFunc(states, func(e registry.Entry) bool { return e.Key == j.StateKey() }); i >= 0 {
			state = states[i]
		}
		all = append(all, ListedJob{JudgeJob(&j, state, live[j.App], now), j.Command})
	}
	return all, nil
}

// JudgeJob returns how a job fares, from the entry of its state.
func JudgeJob(j *Job, state registry.Entry, live LiveApp, now time.Time) JobStatus {
	s := DecodeJobState(state.Value)
	status := JobStatus{JobID: j.JobID, Schedule: j.Schedule, Rests: live.Release.App == "", Off: j.Off}
	s.loseIfSilent(state.Modified, now)
	when, err := ParseSchedule(j.Schedule)
	switch {
	case status.Rests, j.Off:
	case err != nil:
		s.record(JobRun{Result: RunMissed, Why: UnreadableSchedule(err)})
	default:
		status.Next = when.Next(now)
		missed, _ := s.Advance(j, when, now)
		if !missed.IsZero() {
			s.Miss(missed)
		}
	}
	status.Running, status.Past = s.Running, s.Past
	slices.Reverse(status.Past)
	for i := range status.Past {
		if r := &status.Past[i]; r.Result == RunMissed && r.Why.Text == "" {
			r.Why = noMachine(live)
		}
	}
	return status
}

// loseIfSilent is only for showing. It compares clocks, which proves no run dead.
func (s *JobState) loseIfSilent(renewed, now time.Time) {
	if s.Running != nil && now.Sub(renewed) > 2*RunLostAfter {
		s.Lose(renewed)
	}
}

// UnreadableSchedule is the problem of a schedule that another machine has accepted.
func UnreadableSchedule(err error) Problem {
	return Problem{Text: "A machine cannot read " + err.Error() + ".", Do: "Install the package tzdata on all machines."}
}

func noMachine(live LiveApp) Problem {
	if !live.RunsAnywhere() {
		return Problem{Text: "Its application ran on no machine at that time, or the colony was down."}
	}
	return Problem{Text: "No machine that allows services was up at that time.", Do: "If none allows them, run on those that may run it: honeyant node allow services."}
}

// Trouble returns the run that needs a person: the newest one, unless that was good. One that a
// person has stopped does not count.
func (s *JobStatus) Trouble() *JobRun {
	i := slices.IndexFunc(s.Past, func(r JobRun) bool { return r.Result != RunStopped })
	if s.Rests || s.Off || i < 0 || s.Past[i].Result == RunOK {
		return nil
	}
	return &s.Past[i]
}

// Summary says in a few words how it fares.
func (s *JobStatus) Summary() string {
	var last string
	if len(s.Past) > 0 {
		last = s.Past[0].Summary()
	}
	switch {
	case s.Running != nil:
		return "runs on " + s.Running.Machine + " since " + ScheduleTime(s.Running.Began)
	case s.Off:
		return "off"
	case s.Rests:
		return "rests, since " + s.App + " is not live"
	}
	return cmp.Or(last, "has not run yet")
}

// Summary says in a few words how it has ended.
func (r *JobRun) Summary() string {
	switch {
	case r.Result != RunMissed:
		return string(r.Result) + " " + ScheduleTime(r.Began) + " on " + r.Machine
	case r.Due.IsZero():
		return "cannot run"
	}
	return "missed " + ScheduleTime(r.Due)
}

// ScheduleTime writes a time as schedules count it by default.
func ScheduleTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
