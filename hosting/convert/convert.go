// Package convert closes what older releases have left open, once the upgrade is finished. Where
// that would stop a program, it stores the old behaviour as an ordinary setting. Beforehand, it
// lists what will close.
//
// Invariants: it first stores a task for each step and subject, and takes no others. Each task may
// be repeated until it is recorded as done. One that fails holds up no other.
package convert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/fsutil"
)

const (
	lockName = "/.honeyant-conversion"
	// lockPace is slow, since each try is a call to the leader.
	lockPace = 2 * time.Second
	// taskDeadline outlasts the longest first start of a service, and the walk of a large tree.
	taskDeadline = 2 * time.Hour
)

// Colony is what a step works on.
type Colony struct{ *deploy.Colony }

// Registry returns the client of the colony's registry.
func (c Colony) Registry() registry.Client { return registry.Client{Call: c.Call} }

// Step is one kind of conversion.
type Step struct {
	Name string // is stored
	// Find returns what the step would change, and changes nothing. It also runs before the
	// upgrade, through a daemon of an older release.
	Find func(context.Context, Colony) ([]Item, error)
	// Do converts one subject, and says what it has done. It reads the subject afresh, and leaves
	// what a person has chosen. It is nil for what the new program closes by merely reading it.
	Do func(ctx context.Context, c Colony, subject string) (outcome string, _ error)
}

// Item is what a step changes of one subject.
type Item struct {
	Subject string `json:"subject"`        // an application, a site, a user, or a path from the volume's root
	Text    string `json:"text"`           // a sentence; "" if nobody would notice the change
	Keep    string `json:"keep,omitempty"` // the commands that keep it open after the upgrade, one a line
}

// List returns what the steps will change. An error leaves out only its own step.
func List(ctx context.Context, c Colony, steps []Step) (all []Item, failures error) {
	for _, step := range steps {
		items, err := step.Find(ctx, c)
		failures = errors.Join(failures, err)
		all = append(all, slices.DeleteFunc(items, func(i Item) bool { return i.Text == "" })...)
	}
	return all, failures
}

// Run tries each task that is left, once no other process does. It returns nil if all are done.
func Run(ctx context.Context, c Colony, steps []Step) error {
	unlock, err := fsutil.PollLock(ctx, c.Mount+lockName, lockPace)
	if err != nil {
		return err
	}
	defer unlock()
	state, err := spec.LoadConversion(ctx, c.Registry())
	if err != nil || state.Done {
		return err
	}
	steps = slices.DeleteFunc(slices.Clone(steps), func(s Step) bool { return s.Do == nil })
	var failures error
	for _, step := range steps {
		if slices.Contains(state.Planned, step.Name) {
			continue
		}
		if err := plan(ctx, c, step); err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		state.Planned = append(state.Planned, step.Name)
	}
	state.Failure = brief(failures)
	if err := state.Save(ctx, c.Registry()); err != nil {
		return err
	}
	for _, step := range steps {
		if slices.Contains(state.Planned, step.Name) {
			failures = errors.Join(failures, take(ctx, c, step))
		}
	}
	if failures != nil {
		return failures
	}
	return spec.Conversion{Done: true}.Save(ctx, c.Registry())
}

func plan(ctx context.Context, c Colony, step Step) error {
	items, err := step.Find(ctx, c)
	if err != nil {
		return err
	}
	for _, item := range items {
		task := spec.ConversionTask{Step: step.Name, Subject: item.Subject}
		if err := task.Save(ctx, c.Registry()); err != nil {
			return err
		}
	}
	return nil
}

// take tries the open tasks of one step.
func take(ctx context.Context, c Colony, step Step) (failures error) {
	tasks, err := spec.ConversionTasks(ctx, c.Registry())
	if err != nil {
		return err
	}
	for _, task := range tasks {
		if task.Step != step.Name || task.Done {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, taskDeadline)
		outcome, err := step.Do(limited, c, task.Subject)
		cancel()
		if ctx.Err() != nil { // then a failure says nothing about the task
			return ctx.Err()
		}
		task.Done, task.Outcome, task.Failure = err == nil, fmt.Sprintf("%.4000s", outcome), brief(err)
		failures = errors.Join(failures, err, task.Save(ctx, c.Registry()))
	}
	return failures
}

func brief(err error) string {
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%.2000s", honeyant.Plain(err))
}

// withApp calls use while no other command changes an application. One that is gone needs nothing.
func (c Colony) withApp(ctx context.Context, name string, use func(*deploy.Application) (string, error)) (string, error) {
	a, err := c.Open(ctx, name)
	if errors.Is(err, honeyant.NotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer a.Close()
	return use(a)
}

// Patient returns a colony whose calls wait for the next leader.
func Patient(c *deploy.Colony) Colony {
	patient := *c
	patient.Call = controller.Patient(c.Call)
	return Colony{&patient}
}
