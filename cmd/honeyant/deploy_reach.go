// This file checks each gateway from the person's machine after a deploy. The result does not
// change the exit code, since that machine's network may be at fault.

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

const (
	// knockDeadline allows for two lost packets.
	knockDeadline = 5 * time.Second
	// privateKnockDeadline is shorter, since each deploy through a bastion waits for all of it.
	privateKnockDeadline = 2 * time.Second
)

func knock(ctx context.Context, e source.Entrance) error {
	limit := knockDeadline
	if !spec.IsPublic(e.Address.Addr()) {
		limit = privateKnockDeadline
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return spec.Site{Name: e.Site}.Knock(ctx, e.Address)
}

// unreached returns the warnings about the entrances that do not answer.
func unreached(ctx context.Context, entrances []source.Entrance) []string {
	faults := make([]error, len(entrances))
	var knocks sync.WaitGroup
	for i, e := range entrances {
		knocks.Go(func() { faults[i] = knock(ctx, e) })
	}
	knocks.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return describeUnreached(entrances, faults)
}

// describeUnreached returns a warning for each machine, or one for all if no gateway has answered.
func describeUnreached(entrances []source.Entrance, faults []error) (warnings []string) {
	var machines []string
	var anyPublic bool
	closed := map[string][]string{}
	for i, e := range entrances {
		if faults[i] == nil || e.Address.Addr().Is6() && lacksNetwork(faults[i]) {
			continue
		}
		if !slices.Contains(machines, e.Machine) {
			machines = append(machines, e.Machine)
		}
		closed[e.Machine] = append(closed[e.Machine], e.Address.String())
		anyPublic = anyPublic || spec.IsPublic(e.Address.Addr())
	}
	const own = "To open a gateway's own firewall, run `honeyant node allow sites` there. "
	const step = "Allow that in your provider's firewall. " + own + "If an address is wrong, see: honeyant help sites"
	var places []string
	for _, m := range machines {
		place := m + " at " + spec.Listed(closed[m])
		places = append(places, place)
		warnings = append(warnings, fmt.Sprintf("This machine cannot reach %s, so visitors may not get through either. %s", place, step))
	}
	if len(places) == 0 || slices.Contains(faults, nil) {
		return warnings
	}
	none := "The release runs, but this machine reaches no gateway, so nothing shows that visitors get through. It tried " + strings.Join(places, "; ") + ". "
	if !anyPublic {
		return []string{none + "These addresses are private, so try the site from their network. " + own + "For visitors from the internet, see: honeyant help sites"}
	}
	return []string{none + step}
}

// lacksNetwork reports whether this machine has no way into the address's family at all.
func lacksNetwork(err error) bool {
	return slices.ContainsFunc([]error{syscall.ENETUNREACH, syscall.EHOSTUNREACH, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT},
		func(kind error) bool { return errors.Is(err, kind) })
}
