// This file gathers what the leader needs to place a service on this machine: the result of its
// test start, its memory, and whether its settings are valid. A report never waits for those, since
// a late report gets the command killed.

package supervisor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// candidatePace is the time between two looks at the memory, and at the files with settings.
	candidatePace = 8 * worker.Pulse
	// recheckAfter is when bad settings are checked again. They may include files elsewhere.
	recheckAfter = time.Minute
)

// Candidate implements failover.Candidate. The process must have no children but the service's.
type Candidate struct {
	Dir        string                       // of the service
	Note       string                       // a file, see note.go
	SharedNote func(context.Context) string // names another, or ""; may be nil
	Latest     func() spec.ServiceReport
	Containers func(context.Context) []int         // their first processes
	Settings   func(context.Context) *spec.Problem // nil if they cannot be checked

	measure, check, judged chan struct{}

	mu      sync.Mutex
	found   failover.MachineState
	running bool
	asked   int64
	start   string // see failover.Order
	verdict string // the last start that the board has told of
}

// Start looks at the machine until ctx ends.
func (c *Candidate) Start(ctx context.Context) {
	c.measure, c.check = make(chan struct{}, 1), make(chan struct{}, 1)
	c.found = failover.MachineState{Free: freeMemory(), Checks: c.Settings != nil}
	noted, _ := os.ReadFile(c.Note) // then it has not started here
	c.start = string(noted)
	c.judged = make(chan struct{}, 1)
	go c.keepNote(ctx)
	go c.watchMemory(ctx)
	if c.Settings != nil {
		go c.watchSettings(ctx)
	}
}

// Standing implements failover.Candidate.
func (c *Candidate) Standing(running bool) failover.MachineState {
	c.mu.Lock()
	defer c.mu.Unlock()
	if running != c.running {
		c.running, c.found.Used, c.found.Flaw = running, 0, spec.Problem{}
		wait.Wake(c.measure)
	}
	s, r := c.found, c.Latest()
	s.Version, s.Tried, s.Doubted = r.Version, r.Tried, len(r.Doubts) > 0
	if c.start != "" {
		s.Tried = c.start == failover.Worked
	}
	return s
}

// Check implements failover.Candidate.
func (c *Candidate) Check(number int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = number
	wait.Wake(c.check)
}

// due waits for the next look, and reports whether there is one.
func due(ctx context.Context, pause time.Duration, early <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-early:
	case <-time.After(pause):
	}
	return ctx.Err() == nil
}

func (c *Candidate) watchMemory(ctx context.Context) {
	memory := gauge{footprint: proc.Process.Footprint}
	for due(ctx, worker.Align(candidatePace), c.measure) {
		c.mu.Lock()
		running := c.running
		c.mu.Unlock()
		var used int64
		if running {
			used = memory.read(ticksOf(c.Processes(ctx)))
		}
		free := freeMemory()
		c.mu.Lock()
		c.found.Free, c.found.Used = free, used
		c.mu.Unlock()
	}
}

// watchSettings also checks after each edit, since a machine fails without asking first. A stand-by
// reads nothing: its leases would slow the server.
func (c *Candidate) watchSettings(ctx context.Context) {
	var seen string
	var checked time.Time
	for due(ctx, untilCommonLook(), c.check) {
		c.mu.Lock()
		running, asked, found := c.running, c.asked, c.found
		c.mu.Unlock()
		if !running {
			seen = ""
			continue
		}
		files := c.settingsStamp()
		again := found.Flaw.Text != "" && time.Since(checked) >= recheckAfter
		if files == seen && asked == found.Checked && !again {
			continue
		}
		flaw := c.Settings(ctx)
		if flaw == nil {
			flaw = &spec.Problem{}
		}
		seen, checked = files, time.Now()
		c.mu.Lock()
		c.found.Checked, c.found.Flaw = asked, *flaw
		c.mu.Unlock()
	}
}

// untilCommonLook lets all services of a machine look at their files together. After each lookup,
// the daemon watches the mount tables for some seconds.
func untilCommonLook() time.Duration { return worker.UntilNext(candidatePace) }

// settingsStamp changes with the files in which the recipes' servers have their settings.
func (c *Candidate) settingsStamp() (stamp string) {
	for _, dir := range []string{c.Dir, filepath.Join(c.Dir, "data")} {
		entries, _ := os.ReadDir(dir) // a hand-over checks in any case
		for _, e := range entries {
			if kind := filepath.Ext(e.Name()); kind != ".cnf" && kind != ".conf" {
				continue
			}
			if info, err := e.Info(); err == nil {
				stamp += fmt.Sprintln(e.Name(), info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return stamp
}
