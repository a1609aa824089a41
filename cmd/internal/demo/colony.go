package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// daemon is one machine of the demo.
type daemon struct {
	*localcluster.Machine
	killed bool
}

// colony is the demo's machines, all on this one.
type colony struct {
	dir    string
	fuse   bool
	script localcluster.Script
	nodes  []*daemon
}

// found runs init, join, serve and mount.
func (c *colony) found(ctx context.Context, program string, count int) error {
	return c.try(ctx, func() {
		made := localcluster.New(&c.script, localcluster.Options{Dir: c.dir, Cancel: ctx.Done(), Program: program,
			Machines: count, Capacity: "3GiB", NoMounts: !c.fuse, Prepare: quickOut})
		for _, m := range made.Machines {
			c.nodes = append(c.nodes, &daemon{Machine: m})
		}
		made.Found()
	})
}

// quickOut makes a silent node count as gone after seconds instead of minutes, so that the
// demo can show the heal.
func quickOut(m *localcluster.Machine) {
	m.Configure(func(c *config.Config) { c.OutAfter = 12 * time.Second })
}

// try runs a step. An interrupt outranks the failure that it causes.
func (c *colony) try(ctx context.Context, step func()) error {
	err := c.script.Try(step)
	return cmp.Or(ctx.Err(), err)
}

// start runs the daemon of d and waits until it answers.
func (c *colony) start(ctx context.Context, d *daemon) error {
	d.killed = false
	return c.try(ctx, d.Start)
}

func (d *daemon) kill() {
	d.Crash()
	d.killed = true
}

func (d *daemon) running() bool { return !d.killed }

// stop ends everything that was started, mounts included.
func (c *colony) stop() {
	_ = c.script.End() // a daemon that does not stop is killed
	for _, d := range c.nodes {
		if c.fuse {
			_ = fuse.Unmount(context.Background(), d.Mount) // its guard, too
		}
	}
}

func (c *colony) status(ctx context.Context, d *daemon) (api.Status, error) {
	var s api.Status
	err := api.StatusMethod.Query(ctx, api.NewClient(d.Dir).Call, &s)
	return s, err
}

// anyStatus asks the first daemon that runs.
func (c *colony) anyStatus(ctx context.Context) (api.Status, error) {
	for _, d := range c.nodes {
		if d.running() {
			return c.status(ctx, d)
		}
	}
	return api.Status{}, errors.New("no daemon runs")
}

// byID finds the daemon that the colony calls id: they join in order, so n1 is the first.
func (c *colony) byID(id string) *daemon {
	for _, d := range c.nodes {
		if d.Name == id {
			return d
		}
	}
	return nil
}

// wait asks ready again and again until it holds, or gives up.
func wait(ctx context.Context, limit time.Duration, what string, ready func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for !ready() {
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("timed out after %s waiting for %s", limit, what)
			}
			return ctx.Err()
		case <-tick.C:
		}
	}
	return nil
}
