// This file waits until the gateways have loaded or dropped a definition. It does not wait for a
// gateway that cannot answer.

package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// Gateways returns the machines that allow sites.
func Gateways(ctx context.Context, call Call) (all []spec.Machine, _ error) {
	err := spec.HostingMachinesMethod.Query(ctx, call, &all)
	return slices.DeleteFunc(all, func(m spec.Machine) bool { return !m.Report.Allowed.Sites }), err
}

// AwaitGateways returns the gateways once all that can answer are done, or when patience ends.
func AwaitGateways(ctx context.Context, call Call, patience time.Duration, done func(spec.Machine) bool) ([]spec.Machine, error) {
	pending := func(m spec.Machine) bool {
		broken := m.Report.Gateway == nil && m.Report.GatewayProblem != nil
		return m.Up && !broken && !done(m)
	}
	for began := time.Now(); ; {
		gateways, err := Gateways(ctx, call)
		if err == nil && !slices.ContainsFunc(gateways, pending) || time.Since(began) > patience {
			return gateways, err
		}
		if err := wait.For(ctx, quickPace); err != nil {
			return nil, err
		}
	}
}

// AwaitDropped follows the removal of sites. It returns the machines that may still serve them.
func AwaitDropped(ctx context.Context, call Call, keys []string) (late []string, _ error) {
	hasDropped := func(m spec.Machine) bool {
		reports := m.SiteReports()
		serves := func(key string) bool { return reports[key] != nil }
		return m.Heard && m.Report.Gateway != nil && !slices.ContainsFunc(keys, serves)
	}
	gateways, err := AwaitGateways(ctx, call, LoadPatience, hasDropped)
	if err != nil {
		return nil, fmt.Errorf("removed, but no gateway has confirmed that: %w", err)
	}
	for _, m := range gateways {
		if !hasDropped(m) {
			late = append(late, m.Label())
		}
	}
	return late, nil
}
