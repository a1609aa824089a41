// This file defines a procedure: a resumable workflow for changes that touch files and databases,
// such as a restore. The registry records its progress. A member's child process runs the steps
// under a lock, since a daemon must not wait for its own mount, and another takes over if it dies.
//
// Each step can be repeated. A procedure ends with all steps done, or with all undone.

package controller

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	procedurePrefix = spec.ProcedurePrefix
	// stepTries is how often a step may fail because a machine is gone, before that counts.
	stepTries = 4
	// stepPace is the time between those tries.
	stepPace = 5 * time.Second
	// lockPace is slow, since each try for a procedure's lock is a call to the leader.
	lockPace = time.Second
)

var errOvertaken = errors.New("another process has taken the change over")

// Procedure is the record of one. A directory has one at a time.
type Procedure struct {
	ID    string      `json:"id"`
	Dir   string      `json:"dir"`
	Kind  string      `json:"kind"`  // names its Script
	Order spec.Packed `json:"order"` // what that needs to know
	// Advice is what status says if the procedure's pause ends after a failure.
	Advice string `json:"advice,omitempty"`

	Takers  int  `json:"takers,omitempty"` // the processes that have worked on it
	Next    int  `json:"next"`             // the step to do or to undo
	Undoing bool `json:"undoing,omitempty"`
	Ended   bool `json:"ended,omitempty"`

	Failure string        `json:"failure,omitempty"` // why it is undone
	Class   honeyant.Kind `json:"class,omitempty"`   // of the failure
	Stuck   string        `json:"stuck,omitempty"`   // why it gets neither forward nor back for now

	// The steps leave these for the command.
	Change  spec.Change `json:"change,omitzero"`
	Warning string      `json:"warning,omitempty"`
	// Notes are what the steps of a Script tell each other, and the command.
	Notes spec.Packed `json:"notes,omitempty"`

	version uint64
}

// Step is one of a Procedure. Undo may be nil, and is also called if Do has failed.
type Step struct {
	Say      string // before it begins
	Do, Undo func(context.Context) error
	// Final says that there is no way back once this step has begun.
	Final bool
}

// Script returns the steps of a procedure. It changes nothing, and always gives the same list.
// Each call through c fails once another process has taken the procedure over.
type Script func(c *Client, p *Procedure) ([]Step, error)

// NewProcedure returns one that has not begun.
func NewProcedure(kind, dir string, order any) *Procedure {
	return &Procedure{ID: newID(), Kind: kind, Dir: dir, Order: encode(order)}
}

func procedureKey(dir string) string { return spec.ProcedureKey(dir) }

// OpenProcedure returns the one that is under way in a directory, or nil.
func OpenProcedure(ctx context.Context, call Call, dir string) (*Procedure, error) {
	p, err := loadProcedure(ctx, call, dir)
	if err != nil || !p.isOpen() {
		return nil, err
	}
	return p, nil
}

// OpenProcedures returns all that are under way.
func OpenProcedures(ctx context.Context, call Call) (open []Procedure, _ error) {
	entries, err := registry.Client{Call: call}.List(ctx, procedurePrefix)
	for _, e := range entries {
		if p := decode[Procedure](e.Value); p.isOpen() {
			open = append(open, p)
		}
	}
	return open, err
}

func loadProcedure(ctx context.Context, call Call, dir string) (*Procedure, error) {
	e, err := registry.Client{Call: call}.Get(ctx, procedureKey(dir))
	p := decode[Procedure](e.Value)
	p.version = e.Version
	return &p, err
}

// isOpen is false for a record whose paths could lead out of the colony. Any member can write one.
func (p *Procedure) isOpen() bool {
	return validID.MatchString(p.ID) && path.Clean("/"+p.Dir) == p.Dir && !p.Ended
}

// IsStored reports whether the registry has it, so that the colony goes on with it.
func (p *Procedure) IsStored() bool { return p.version != 0 }

// PauseID is that of the pause which the leader holds for as long as the procedure is open.
func (p *Procedure) PauseID() string { return p.ID + "_pause" }

// File returns the path of a file that is the procedure's own.
func (p *Procedure) File(mount string) string { return mount + "/.honeyant-change-" + p.ID }

// save stores the record, unless somebody else has changed it.
func (p *Procedure) save(ctx context.Context, call Call) error {
	colony, text := registry.Client{Call: call}, encode(p)
	err := colony.Swap(ctx, procedureKey(p.Dir), p.version, text)
	if err != nil && !errors.Is(err, honeyant.Conflict) { // a repeated write conflicts with itself
		return err
	}
	stored, err := colony.Get(ctx, procedureKey(p.Dir))
	if err != nil {
		return err
	}
	if !slices.Equal(stored.Value, text) {
		return errOvertaken
	}
	p.version = stored.Version
	return nil
}

// advance takes one step forward or back. It returns an error if the procedure is stuck.
func (p *Procedure) advance(ctx context.Context, steps []Step) error {
	work := steps[p.Next].Do
	if p.Undoing {
		work = steps[p.Next].Undo
	}
	err := attempt(ctx, work)
	final := slices.ContainsFunc(steps[:p.Next+1], func(s Step) bool { return s.Final })
	p.Stuck = ""
	switch {
	case err != nil && (p.Undoing || final):
		p.Stuck = fmt.Sprintf("%.2000s", honeyant.Plain(err))
		return err
	case err != nil:
		p.Undoing = true
		p.Failure, p.Class = fmt.Sprintf("%.2000s", honeyant.Plain(err)), honeyant.KindOf(err)
	case p.Undoing && p.Next == 0, !p.Undoing && p.Next == len(steps)-1:
		p.Ended = true
	case p.Undoing:
		p.Next--
	default:
		p.Next++
	}
	return nil
}

func attempt(ctx context.Context, work func(context.Context) error) error {
	if work == nil {
		return nil
	}
	for try := 1; ; try++ {
		err := work(ctx)
		if !mayPass(err) || try == stepTries || wait.For(ctx, stepPace) != nil {
			return err
		}
	}
}

// Resume takes the steps that are left of a directory's procedure, once no other process does.
// It returns nil if that has ended.
func (c *Client) Resume(ctx context.Context, dir string, scripts map[string]Script) error {
	call := Patient(c.Call)
	p, err := OpenProcedure(ctx, call, dir)
	if p == nil {
		return err
	}
	unlock, err := fsutil.PollLock(ctx, p.File(c.Mount), lockPace)
	if err != nil {
		return err
	}
	defer unlock()
	now, err := OpenProcedure(ctx, call, dir)
	if now == nil || now.ID != p.ID {
		return err
	}
	if scripts[now.Kind] == nil {
		return fmt.Errorf("this machine does not know the procedure %q; upgrade it", now.Kind)
	}
	return c.carryOut(ctx, now, scripts[now.Kind])
}

func (c *Client) carryOut(ctx context.Context, p *Procedure, script Script) error {
	call := Patient(c.Call)
	// A process that was frozen, and has lost its lock, must not restore under a running program.
	fenced := func(ctx context.Context, method string, params, result any) error {
		stored, err := loadProcedure(ctx, call, p.Dir)
		if err != nil {
			return err
		}
		if stored.version != p.version {
			return errOvertaken
		}
		return call(ctx, method, params, result)
	}
	steps, err := script(&Client{Call: fenced, Mount: c.Mount, Warn: p.Warn}, p)
	if err != nil {
		return err
	}
	p.Takers++
	var stuck error
	for {
		if err := p.save(ctx, call); err != nil {
			return err
		}
		if stuck != nil || p.Ended {
			return stuck
		}
		stuck = p.advance(ctx, steps)
		if ctx.Err() != nil { // then a failure says nothing about the step
			return ctx.Err()
		}
	}
}

// Warn leaves a line for the command.
func (p *Procedure) Warn(text string) {
	p.Warning = fmt.Sprintf("%.2000s", p.Warning+text+"\n")
}
