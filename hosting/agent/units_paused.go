// This file keeps the unit of a paused service loaded. A migration removes the definition twice,
// and visitors would wait for each reload of systemd. The unit is stopped all the same.

package agent

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// pausedDeadline bounds the questions of a round, since they precede the stops.
const pausedDeadline = time.Second

// sparePaused reports whether a service has lost its definition only for the time of a procedure.
// One about which the colony does not answer counts as removed.
func (k *Units) sparePaused(ctx context.Context, colony registry.Client, all []definition) bool {
	if k.systemd == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, pausedDeadline)
	defer cancel()
	allowed, _ := k.reporter.Allowed()
	recent, spared := map[string]bool{}, map[string]bool{}
	for _, d := range all {
		recent[d.Path] = true
	}
	for path := range k.recent {
		if recent[path] || !allowed.Services {
			continue
		}
		p, _ := controller.OpenProcedure(ctx, colony.Call, path) // see above
		if p != nil && p.Kind != spec.RemoveKind {
			unit := (&spec.Service{Path: path}).Unit()
			recent[path], spared[unit] = true, k.systemd.spared[unit]
		}
	}
	k.recent, k.systemd.spared = recent, spared
	return len(spared) > 0
}

func (d *Systemd) stopSpared(ctx context.Context, unit string) error {
	if d.spared[unit] {
		return nil
	}
	_, err := d.Systemctl(ctx, "stop", "--no-block", unit+".service")
	d.spared[unit] = err == nil
	return err
}
