// This file defines the records of scheduled jobs. All their times come from the leader, so a
// machine with a wrong clock does no harm.

package spec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// JobStatePrefix begins the keys of the states. They change every few seconds during a run.
const JobStatePrefix = registry.Locks + registry.Jobs

// JobID names a job, or a worker.
type JobID struct {
	App    string `json:"app"`
	Name   string `json:"name"`
	Worker bool   `json:"-"`
}

func (id JobID) String() string { return id.App + "/" + id.Name }

// Key is where the registry has its Job.
func (id JobID) Key() string { return registry.Jobs + id.String() }

// StateKey is where it has its JobState.
func (id JobID) StateKey() string {
	if id.Worker {
		return WorkerStatePrefix + id.String()
	}
	return JobStatePrefix + id.String()
}

// Words names it in a sentence.
func (id JobID) Words() string {
	if id.Worker {
		return "worker " + id.Name + " of " + id.App
	}
	return "job " + id.Name + " of " + id.App
}

// Check refuses what must not become a part of a key, a path or a unit's name.
func (id JobID) Check() error {
	for _, name := range []string{id.App, id.BaseName()} {
		if !IsAppName(name) {
			return honeyant.E("", honeyant.Invalid, "", fmt.Errorf("%q: a name has up to 32 small letters, digits and inner hyphens", name))
		}
	}
	return nil
}

// Job is what a person has defined.
type Job struct {
	JobID
	Schedule string    `json:"schedule"`
	Command  []string  `json:"command"`
	Since    time.Time `json:"since"` // it has this schedule; nothing was due before

	Container string `json:"container,omitempty"` // its name in a Compose file
	Off       bool   `json:"off,omitempty"`       // it is never due; needs level 9
}

// CheckCommand refuses a line from a crontab, for which cron would have started a shell.
func (j *Job) CheckCommand() error {
	program := j.Command[0]
	first, _, several := strings.Cut(program, " ")
	switch {
	case program == "", !utf8.ValidString(strings.Join(j.Command, " ")):
		return errors.New("the command needs a program, and must be text in UTF-8")
	case strings.Contains(first, "="), several:
		return fmt.Errorf("%q is no program, and a job gets no shell; for one, write: -- sh -c 'LINE'", program)
	}
	return nil
}

// LeaderTime returns the leader's time.
func LeaderTime(ctx context.Context, colony registry.Client) (now time.Time, err error) {
	err = registry.ClockMethod.Query(ctx, colony.Call, &now)
	return now, err
}

// AddJob stores a job, in the place of one with its name. A run that has begun goes on,
// and a job that is off stays so.
func AddJob(ctx context.Context, colony registry.Client, j Job) error {
	now, err := LeaderTime(ctx, colony)
	if err != nil {
		return err
	}
	return colony.Update(ctx, j.Key(), func(stored []byte) ([]byte, error) {
		var old Job
		j.Since = now
		if json.Unmarshal(stored, &old) == nil && old.Schedule == j.Schedule {
			j.Since = old.Since // a run that is due stays so
		}
		j.Off = j.Off || old.Off
		return json.Marshal(j)
	})
}

// LoadJob returns a job. Errors: NotExist.
func LoadJob(ctx context.Context, colony registry.Client, id JobID) (j Job, _ error) {
	e, err := colony.Get(ctx, id.Key())
	if err != nil {
		return j, err
	}
	if e.Version == 0 {
		return j, honeyant.E("", honeyant.NotExist, "", fmt.Errorf("there is no %s; see: honeyant app job ls", id.Words()))
	}
	if json.Unmarshal(e.Value, &j) != nil || j.JobID != id || len(j.Command) == 0 {
		return j, honeyant.E("", honeyant.Corrupt, "", fmt.Errorf("the %s is damaged; add it again", id.Words()))
	}
	return j, nil
}

// RemoveJob deletes a job. Its runner stops a run within seconds. The claim stays until then, so
// that a new job of that name does not run beside it. Errors: NotExist.
func RemoveJob(ctx context.Context, colony registry.Client, id JobID) error {
	if _, err := LoadJob(ctx, colony, id); err != nil && !errors.Is(err, honeyant.Corrupt) {
		return err
	}
	if err := colony.Put(ctx, id.Key(), nil); err != nil {
		return err
	}
	return colony.Update(ctx, id.StateKey(), func(stored []byte) ([]byte, error) {
		s := DecodeJobState(stored)
		if s.Running == nil {
			return nil, nil
		}
		return json.Marshal(JobState{Settled: s.Settled, Running: s.Running, Removed: true})
	})
}
