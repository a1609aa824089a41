// This file leaves a gateway's report in the registry when a firewall keeps the leader from asking
// for it. The report counts only while it is fresh, and the other gateways still check its
// addresses.

package dnsrecords

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	// leftPrefix, with a gateway's first address, has its leftReport.
	leftPrefix = registry.Locks + "gateway/"
	leftLife   = 30 * time.Second
)

// leftReport names only exceptions, so it fits into an entry also with thousands of sites.
type leftReport struct {
	Written time.Time `json:"written"` // makes each one a change
	Failing []string  `json:"failing,omitempty"`
}

// leftKey returns "" unless a machine with a gateway has not answered the leader.
func leftKey(m spec.Machine) string {
	g := m.Report.Gateway
	if m.Heard || !m.Report.Allowed.Sites || g == nil || len(g.Addresses) == 0 {
		return ""
	}
	return leftPrefix + g.Addresses[0]
}

// leaveReport does nothing unless the gateway is among the unheard machines.
func (k *Updater) leaveReport(ctx context.Context, machines []spec.Machine) {
	var own spec.GatewayReport
	k.change(func() { own = k.own })
	if len(own.Addresses) == 0 || len(own.Sites) == 0 {
		return
	}
	key := leftPrefix + own.Addresses[0]
	if !slices.ContainsFunc(machines, func(m spec.Machine) bool { return leftKey(m) == key }) {
		return
	}
	left := leftReport{Written: time.Now()}
	for _, r := range own.Sites {
		if !r.Local && !(r.Answers() && r.Certified(left.Written)) {
			left.Failing = append(left.Failing, r.Name)
		}
	}
	value, _ := json.Marshal(left) // plain fields cannot fail
	ctx, cancel := context.WithTimeout(ctx, surveyDeadline)
	defer cancel()
	_ = k.registry.Put(ctx, key, value) // or after the next survey
}

// readLeftReports completes a survey.
func (k *Updater) readLeftReports(ctx context.Context, s *gatewayScan) error {
	ctx, cancel := context.WithTimeout(ctx, surveyDeadline)
	defer cancel()
	for i, m := range s.gateways {
		if leftKey(m) == "" {
			continue
		}
		e, err := k.registry.Get(ctx, leftKey(m))
		if err != nil {
			return err
		}
		var left leftReport
		if json.Unmarshal(e.Value, &left) != nil || time.Since(left.Written).Abs() > leftLife {
			continue
		}
		for _, sites := range s.hosts {
			for _, site := range sites {
				s.sites[i][site.Name] = spec.SiteReport{Served: true, Probed: !slices.Contains(left.Failing, site.Name)}
			}
		}
	}
	return nil
}
