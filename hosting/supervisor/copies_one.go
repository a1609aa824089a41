// This file runs one copy. It checks the machine, gets the release's files, and then lets a
// failover.Runner start the program whenever the board says so.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// The ports of copies lie above those that Linux gives to outgoing connections.
const (
	firstCopyPort = 61000
	copyPorts     = 4000
)

// appCopy is one release on this machine.
type appCopy struct {
	Service
	keeper *Copies
	client *copies.Client
	stop   func()
	ended  chan struct{}

	lacks    atomic.Pointer[[]spec.Problem]
	prepared atomic.Bool
	wall     PortWall
	guard    atomic.Int64 // the process ID, while the program runs
	view     atomic.Pointer[isolation.View]
	used     atomic.Int64
	free     atomic.Int64

	container atomic.Pointer[containerCopy] // nil for a command
}

func (k *Copies) begin(ctx context.Context, release spec.Release) *appCopy {
	c := &appCopy{Service: k.Service, keeper: k, ended: make(chan struct{})}
	c.Release = release
	c.Say = func(text string) { k.Say(fmt.Sprintf("release %d: %s", release.Number, text)) }
	c.client = &copies.Client{Call: k.Call, Named: release, Heard: k.hear, Memory: c.memory}
	c.wall = PortWall{Colony: registry.Client{Call: k.Call}, Dir: k.Dir, NodeDir: k.NodeDir, Runs: c.client.Runs, Say: c.Say}
	c.lack()
	ctx, c.stop = context.WithCancel(ctx)
	k.working.Go(func() {
		defer wait.Wake(k.wake)
		defer close(c.ended)
		defer c.stop()
		if err := c.run(ctx); err != nil && ctx.Err() == nil {
			c.lack(spec.Problem{Text: honeyant.Plain(err), Do: "Read its log: honeyant app logs " + release.App})
			_ = wait.For(ctx, checkPace) // then the next one tries
		}
	})
	return c
}

func (c *appCopy) lack(all ...spec.Problem) {
	c.lacks.Store(&all)
	wait.Wake(c.keeper.wake)
}

// describe returns the machine's report on the live release.
func (c *appCopy) describe(version uint64) spec.ServiceReport {
	r := spec.ServiceReport{Path: c.Path, Version: version, Lacks: *c.lacks.Load(), Watches: true}
	if c.prepared.Load() {
		r.Answers = c.client.Answers()
	} else {
		r.Preparing = len(r.Lacks) == 0
	}
	c.container.Load().describe(&r)
	c.wall.Describe(&r)
	return r
}

func (c *appCopy) run(ctx context.Context) error {
	def, err := c.definition(ctx)
	if err != nil {
		return err
	}
	c.Command = def.Command
	lock, port, err := c.takePort(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	defer os.Remove(c.portFile(port))
	own := *def
	if def.Port != 0 {
		own.Port = port
		c.client.Health = &failover.Health{Port: port, Check: new(failover.PortCheck).Check, Answered: c.answered}
	}
	c.client.Port, c.client.Timeout = own.Port, def.Timeout
	c.awaitMachine(ctx, &own)
	if c.line() != nil {
		c.awaitEngine(ctx, &own)
	}
	c.install(ctx)
	if ctx.Err() != nil {
		return nil
	}
	c.wall.Raise(&own)
	defer c.wall.Close()
	c.prepared.Store(true)
	wait.Wake(c.keeper.wake)
	return c.serve(ctx, &own, lock)
}

func (c *appCopy) answered() {
	c.container.Load().answered()
	wait.Wake(c.keeper.wake)
}

// definition makes that of an earlier release again, since the registry has only the live one.
func (c *appCopy) definition(ctx context.Context) (*spec.Service, error) {
	live := c.keeper.live.Load().Service
	if live.Release == c.Release {
		return &live, nil
	}
	r, err := spec.LoadRelease(ctx, registry.Client{Call: c.call}, c.Release.App, c.Release.Number)
	if err != nil {
		return nil, err
	}
	return new(Definition(c.Release, &r.Spec, live.UID)), nil
}

func (c *appCopy) portFile(port int) string {
	return filepath.Join(c.NodeDir, "run", fmt.Sprintf("copy-%d.lock", port))
}

// takePort locks a port against the copies of all applications, also while it is unused.
func (c *appCopy) takePort(ctx context.Context) (*failover.Lock, int, error) {
	first := rand.N(copyPorts)
	if c.line() != nil {
		kept, err := keptPort(ctx, &c.Service)
		if err != nil {
			return nil, 0, err
		}
		if kept >= firstCopyPort {
			first = kept - firstCopyPort
		}
	}
	for i := range copyPorts {
		port := firstCopyPort + (first+i)%copyPorts
		if listens(port) {
			continue
		}
		trying, giveUp := context.WithCancel(ctx)
		lock, err := failover.TakeLock(trying, c.portFile(port), giveUp)
		giveUp()
		if !errors.Is(err, context.Canceled) || ctx.Err() != nil {
			return lock, port, err
		}
	}
	return nil, 0, fmt.Errorf("no port from %d on is free", firstCopyPort)
}

// withoutData is the Data of a copy, which can write nothing to the local disk.
type withoutData struct{ *DataWatch }

func (withoutData) Lacks(context.Context, *spec.Service) []spec.Problem { return nil }
func (withoutData) Settled() bool                                       { return false }

func (c *appCopy) awaitMachine(ctx context.Context, def *spec.Service) {
	host := c.keeper.Host()
	defer host.Close()
	host.Data = withoutData{&DataWatch{Service: c.Service}}
	for {
		lacks := host.Lacks(ctx, def)
		c.lack(lacks...)
		if len(lacks) == 0 || wait.For(ctx, worker.Align(lookPace)) != nil {
			return
		}
	}
}

// serve turns the end of ctx into the signal by which a Runner ends.
func (c *appCopy) serve(ctx context.Context, def *spec.Service, lock *failover.Lock) error {
	command, err := c.keeper.Command(def)
	if err != nil {
		return err
	}
	command.Dir = c.Dir
	signals := make(chan os.Signal, 1)
	defer context.AfterFunc(ctx, func() { signals <- syscall.SIGTERM })()
	defer c.client.Close(ctx)
	watching, endWatch := context.WithCancel(ctx)
	defer endWatch()
	c.free.Store(freeMemory())
	go c.watch(watching)
	r := failover.Runner{Colony: c.client, Timeout: def.Timeout, StopSignal: command.StopSignal, StopTimeout: command.StopTimeout,
		Signals: signals, Health: c.client.Health, Processes: c.processes, Say: c.Say, IsCopy: true,
		Start: func(_ uint64, until time.Time) (failover.Process, error) {
			return c.start(ctx, command, lock, until)
		}}
	_, err = r.Run(context.WithoutCancel(ctx))
	return err
}
