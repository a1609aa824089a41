// This file is the runner of an application in copies. Unlike that of another service, it outlasts
// a definition: the old release serves on while the new one starts. See package copies.

package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// Copies keeps this machine's copies of one application.
type Copies struct {
	Service // with Call, Say, Path, Dir and NodeDir
	// Host is a pattern for the checks of each release. It needs no Data and no Clear.
	Host func() *Host
	// Command returns what the guard starts for a definition.
	Command func(*spec.Service) (failover.GuardSpec, error)
	Report  func(context.Context, spec.ServiceReport) error

	standby Standby // reads the definition, and sends the reports
	wake    chan struct{}
	live    atomic.Pointer[liveDefinition]
	stale   atomic.Bool                    // an install has ended, so earlier files may be waste
	needed  atomic.Pointer[[]spec.Release] // by the last order

	// Only Run uses these.
	copies  map[spec.Release]*appCopy
	newest  int // the highest number that has had a runner
	working sync.WaitGroup
}

type liveDefinition struct {
	spec.Service
	version uint64
}

// Open returns the definition. Run may follow if that is in copies.
func (k *Copies) Open(ctx context.Context) (*spec.Service, error) {
	k.standby = Standby{Registry: registry.Client{Call: k.Call}, Path: k.Path, Machine: k.Host(), Say: k.Say, Report: k.Report}
	def, version, err := k.standby.open(ctx)
	if err == nil {
		k.live.Store(&liveDefinition{*def, version})
	}
	return def, err
}

// Run returns when ctx ends, or the application has no copies any more. It returns the definition
// that follows, or nil.
func (k *Copies) Run(ctx context.Context) (next *spec.Service) {
	k.wake, k.copies = make(chan struct{}, 1), map[spec.Release]*appCopy{}
	k.needed.Store(new([]spec.Release))
	standby := &k.standby
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	k.clearContainers(ctx)
	go standby.watchAllowed(ctx, stop)
	go k.follow(ctx, stop)
	for before := k.live.Load().Release; ctx.Err() == nil; due(ctx, worker.Align(lookPace), k.wake) {
		live := k.live.Load()
		if known := k.copies[live.Release]; known != nil && live.Release != before { // it was taken back
			k.working.Go(func() { known.install(ctx) })
		}
		before = live.Release
		k.keep(ctx, live)
		standby.tell(ctx, k.copies[live.Release].describe(live.version))
	}
	for _, c := range k.copies {
		c.stop()
	}
	k.working.Wait()
	why := context.Cause(ctx)
	if !errors.Is(why, context.Canceled) {
		k.Say("stopped: " + why.Error())
	}
	k.dropFiles(context.WithoutCancel(ctx), errors.Is(why, context.Canceled))
	return standby.Next()
}

// follow stops nothing while the colony does not answer. Each copy's permission decides that.
func (k *Copies) follow(ctx context.Context, stop func(error)) {
	standby, key := &k.standby, spec.ServiceKey(k.Path)
	standby.Registry.Follow(ctx, key, func(ctx context.Context) error {
		e, err := standby.Registry.Get(ctx, key)
		if err != nil {
			return err
		}
		var next spec.Service
		if json.Unmarshal(e.Value, &next) == nil && next.Release.InCopies() {
			k.live.Store(&liveDefinition{next, e.Version})
			wait.Wake(k.wake)
			return nil
		}
		agent.AwaitDrain(ctx, standby.Registry, &k.live.Load().Service, e)
		standby.noteNext(e)
		stop(ErrChanged)
		return nil
	}, nil)
}

func (k *Copies) hear(o copies.Order) {
	if o.Needed == nil { // a new board does not know yet
		return
	}
	if before := k.needed.Swap(&o.Needed); !slices.Equal(*before, o.Needed) {
		wait.Wake(k.wake)
	}
}

// keep has a runner for each release that is needed. The board ends the others' programs.
func (k *Copies) keep(ctx context.Context, live *liveDefinition) {
	wanted := append([]spec.Release{live.Release}, *k.needed.Load()...)
	count := len(k.copies)
	maps.DeleteFunc(k.copies, func(_ spec.Release, c *appCopy) bool { return wait.Over(c.ended) })
	hasEnded := len(k.copies) < count
	for release, c := range k.copies {
		if !slices.Contains(wanted, release) && !c.client.Runs() {
			c.stop()
		}
	}
	for _, release := range wanted {
		if k.copies[release] == nil && release.App == live.Release.App && release.Check() == nil {
			k.copies[release] = k.begin(ctx, release)
			k.newest = max(k.newest, release.Number)
		}
	}
	if k.stale.Swap(false) || hasEnded {
		k.pruneFiles()
	}
}
