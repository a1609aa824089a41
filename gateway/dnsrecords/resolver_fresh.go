// A certificate authority asks a zone's own servers, while the machine's resolver may keep a former
// address for hours. So an order that waits for an address goes by the zone, if that has one.

package dnsrecords

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const holdPace = 250 * time.Millisecond

// Addresses looks a name up now. If the colony is about to make its records, it waits for those
// instead. known is false if the resolver fails.
func (k *Updater) Addresses(ctx context.Context, name string) (addresses []string, known bool) {
	if (spec.Site{Name: name}).DNSName() == "" {
		return nil, false
	}
	if made := k.names.awaitRecords(ctx, name); len(made) > 0 {
		return slices.Sorted(slices.Values(made)), true
	}
	return k.names.lookupFresh(ctx, name)
}

// awaitRecords returns nil once the resolver may be asked for the name.
func (r *resolver) awaitRecords(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, longestHold)
	defer cancel()
	for {
		r.mu.Lock()
		until, reported := r.held[name]
		held, made := !r.byHand && (!reported || time.Now().Before(until)), r.made[name]
		r.mu.Unlock()
		switch {
		case !held:
			return nil
		case len(made) > 0:
			return made
		case wait.For(ctx, holdPace) != nil:
			return nil
		}
	}
}

func (r *resolver) lookupFresh(ctx context.Context, name string) (addresses []string, known bool) {
	ctx, cancel := context.WithTimeout(ctx, resolveDeadline)
	defer cancel()
	var inZone []string
	var asking sync.WaitGroup
	asking.Go(func() { inZone = r.askZone(ctx, spec.SampleName(name), maxAliases) })
	resolved := r.resolve(ctx, spec.SampleName(name))
	asking.Wait()
	if len(inZone) > 0 { // a record that was deleted must not linger
		return slices.Sorted(slices.Values(inZone)), true
	}
	return slices.Sorted(slices.Values(resolved)), resolved != nil
}
