// This file waits until all machines have drained an application's requests. A silent machine
// delays a release by othersLimit at most.

package agent

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// The pause between two questions grows from quickPace to slowPace.
const (
	quickPace = 20 * time.Millisecond
	slowPace  = 2 * time.Second
)

// leftPortLimit replaces othersLimit for a service that loses its port. The daemons cut its
// connections within some heartbeats, so a longer wait saves no request.
const leftPortLimit = 3 * time.Second

// await returns when done is true, or ctx has ended.
func await(ctx context.Context, done func(context.Context) bool) {
	for began := time.Now(); ctx.Err() == nil; {
		limited, cancel := context.WithTimeout(ctx, askDeadline)
		ended := done(limited)
		cancel()
		if ended {
			return
		}
		_ = wait.For(ctx, min(quickPace+time.Since(began)/40, slowPace)) // the loop sees the end
	}
}

func awaitMachines(ctx context.Context, colony registry.Client, done func([]spec.Machine) bool) {
	ctx, cancel := context.WithTimeout(ctx, othersLimit)
	defer cancel()
	await(ctx, func(ctx context.Context) bool {
		var machines []spec.Machine
		return spec.HostingMachinesMethod.Query(ctx, colony.Call, &machines) == nil && done(machines)
	})
}

// AwaitDrain returns when the service of a release may stop, because its definition is now next.
// The Call of colony must also reach hosting.machines.
func AwaitDrain(ctx context.Context, colony registry.Client, running *spec.Service, next registry.Entry) {
	old := running.Release
	if old.App == "" || releaseOf(next) == old { // no gate closes
		return
	}
	if portOf(next) != running.Port {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, leftPortLimit)
		defer cancel()
	}
	serves := func(m spec.Machine) bool {
		g := m.Report.Gate(old.App)
		inUse := g.State == spec.GateDraining || g.State == spec.GateBeside || g.State.Runs() && g.Release == old
		return m.Up && m.Report.Allowed.Sites && (inUse || !m.Heard)
	}
	awaitMachines(ctx, colony, func(machines []spec.Machine) bool { return !slices.ContainsFunc(machines, serves) })
}

// releaseOf returns that of a site or service. An absent or damaged one has none.
func releaseOf(e registry.Entry) spec.Release {
	var def struct {
		Release spec.Release `json:"release"`
	}
	_ = json.Unmarshal(e.Value, &def) // see above
	return def.Release
}

// portOf returns 0 for a service that is absent or damaged.
func portOf(e registry.Entry) int {
	var def spec.Service
	_ = json.Unmarshal(e.Value, &def) // see above
	return def.Port
}
