// This file tracks whether the colony answers, and what its other gateways serve. A slow answer
// counts as an answer.

package server

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	contactPace     = 3 * time.Second
	contactDeadline = 15 * time.Second
	countPace       = 15 * time.Second // of the colony's gateways
)

// news is what the colony has last said.
type news struct {
	at        time.Time
	others    bool            // it has other gateways
	elsewhere map[string]bool // the sites that one of those serves; only while some fail here
}

// contact asks the colony while the gateway has sites of it.
type contact struct {
	registry registry.Client
	marker   string // a file that keeps news.others for a start without the colony

	latest            atomic.Pointer[news]
	hasSites, failing atomic.Bool
}

func newContact(c registry.Client, marker string) *contact {
	_, err := os.Stat(marker)
	made := &contact{registry: c, marker: marker}
	made.latest.Store(&news{at: time.Now(), others: err == nil})
	return made
}

func (c *contact) run(ctx context.Context) {
	var counted time.Time
	for wait.For(ctx, contactPace) == nil {
		next := news{others: c.latest.Load().others}
		limited, cancel := context.WithTimeout(ctx, contactDeadline)
		var err error
		switch {
		case !c.hasSites.Load():
		case time.Since(counted) >= countPace:
			counted = time.Now()
			next.others, err = c.hasOthers(limited)
		default:
			_, err = c.registry.Get(limited, registry.Machines+"none")
		}
		if err == nil && c.failing.Load() {
			var machines []spec.Machine
			_ = spec.HostingMachinesMethod.Query(limited, c.registry.Call, &machines) // then none is known to serve
			next.elsewhere = servedBy(machines)
		}
		cancel()
		if err == nil {
			next.at = time.Now()
			c.latest.Store(&next)
		}
	}
}

func (c *contact) hasOthers(ctx context.Context) (bool, error) {
	stored, err := registry.ListJSON[spec.Report](ctx, c.registry, registry.Machines)
	if err != nil {
		return false, err
	}
	others := len(slices.DeleteFunc(stored, func(r spec.Report) bool { return !r.Allowed.Sites })) > 1
	_, missing := os.Stat(c.marker)
	if others && missing != nil {
		_ = os.WriteFile(c.marker, nil, 0o600) // or at the next count
	}
	if !others {
		_ = os.Remove(c.marker)
	}
	return others, nil
}

// servedBy returns the sites that work on a gateway that their visitors can find. A refusal hides
// whether the earlier definition works.
func servedBy(machines []spec.Machine) map[string]bool {
	served := map[string]bool{}
	for _, m := range machines {
		g := m.Report.Gateway
		if !m.Heard || g == nil {
			continue
		}
		for _, r := range g.Sites {
			named := slices.ContainsFunc(g.Addresses, func(a string) bool { return slices.Contains(r.PointsTo, a) })
			if r.Answers() && !r.Refused && r.Certified(time.Now()) && (named || len(r.PointsTo) == 0) {
				served[r.Name] = true
			}
		}
	}
	return served
}
