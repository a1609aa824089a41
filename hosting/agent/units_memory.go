// This file finds the application that caused an out-of-memory kill. It names one only if that held
// a third of the memory just before.

package agent

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// The applications are measured when the free memory has moved by one part in memoryParts, and
	// else at rankPace: a machine that swaps keeps its free memory.
	memoryParts = 32
	rankPace    = 30 * time.Second
	// enginePace is how long the first processes of containers are believed.
	enginePace = 10 * time.Second
	// shortageShownFor is how long a kill is reported.
	shortageShownFor = time.Hour
)

// MemoryWatch ranks a machine's applications by their memory, and names the cause of a kill.
type MemoryWatch struct {
	Reporter *spec.Reporter
	Colony   registry.Client
	Mount    func() string
	Log      *slog.Logger

	tenants  atomic.Pointer[[]isolation.Tenant]
	ranked   time.Time
	free     int64           // at that time
	largest  isolation.Usage // as above
	kills    uint64          // since the boot
	shortage *spec.Shortage
}

// Run returns when ctx ends. It rests while the machine runs no application.
func (w *MemoryWatch) Run(ctx context.Context) {
	for ctx.Err() == nil {
		allowed, changed := w.Reporter.Allowed()
		period, cancel := context.WithCancel(ctx)
		var follower sync.WaitGroup
		if allowed.Sites || allowed.Services {
			follower.Go(func() { w.follow(period) })
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
		cancel()
		follower.Wait()
		w.Reporter.SetShortage(nil)
	}
}

func (w *MemoryWatch) follow(ctx context.Context) {
	lists := make(chan []spec.App)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	watchers.Go(func() {
		w.Colony.Follow(ctx, registry.Apps, func(ctx context.Context) error {
			apps, err := registry.ListJSON[spec.App](ctx, w.Colony, registry.Apps)
			if len(apps) > 0 {
				select {
				case lists <- apps:
				case <-ctx.Done():
				}
			}
			return err
		}, nil)
	})
	var apps []spec.App
	var again <-chan time.Time
	for {
		select {
		case apps = <-lists:
		case <-again:
		case <-ctx.Done():
			return
		}
		w.tenants.Store(new(w.identify(ctx, apps)))
		if again == nil {
			watchers.Go(func() { w.watch(ctx) })
		}
		again = worker.After(enginePace)
	}
}

// identify is apart from watch, since an engine answers slowly when memory is short.
func (w *MemoryWatch) identify(ctx context.Context, apps []spec.App) (all []isolation.Tenant) {
	services := w.Reporter.Report().Services
	for _, a := range apps {
		t, dir := isolation.Tenant{App: a.Name, UID: a.UID}, spec.AppDir(a.Name)
		runsHere := slices.ContainsFunc(services, func(r spec.ServiceReport) bool { return r.Path == dir && r.Answers })
		if a.UID == 0 && runsHere {
			t.Roots = compose.Of(w.Mount()+dir, source.ComposeCommand(a.Name)).Processes(ctx)
		}
		all = append(all, t)
	}
	return all
}

func (w *MemoryWatch) watch(ctx context.Context) {
	w.kills = proc.MemoryKills()
	for wait.For(ctx, worker.Align(worker.Pulse)) == nil {
		total, free := isolation.Memory()
		if total == 0 {
			continue
		}
		w.noteKills(proc.MemoryKills(), total)
		if max(free-w.free, w.free-free) > total/memoryParts || time.Since(w.ranked) > rankPace {
			w.rank(total, free)
		}
	}
}

func (w *MemoryWatch) rank(total, free int64) {
	w.ranked, w.free, w.largest = time.Now(), free, isolation.Usage{}
	for _, h := range isolation.Measure(*w.tenants.Load()) {
		h.Rank(total)
		if h.Bytes > w.largest.Bytes {
			w.largest = h
		}
	}
}

func (w *MemoryWatch) noteKills(kills uint64, total int64) {
	switch h := &w.largest; {
	case kills > w.kills && h.Bytes >= total/3:
		w.shortage = &spec.Shortage{At: time.Now().UTC(), App: h.App, Bytes: min(h.Bytes, total), Processes: len(h.Processes), Total: total}
		w.Log.Warn("the kernel has ended a process for lack of memory", "largest_application", h.App, "bytes", h.Bytes)
	case w.shortage != nil && time.Since(w.shortage.At) > shortageShownFor:
		w.shortage = nil
	}
	w.kills = kills
	w.Reporter.SetShortage(w.shortage)
}
