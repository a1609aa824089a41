// This file collects a machine's Report from the parts of the daemon and from the gateway. The
// gateway's part expires after gatewaySilence, so a dead gateway soon shows as dead.

package spec

import (
	"sync"
	"time"
)

// gatewaySilence is three of a gateway's reports, and some time to spare.
const gatewaySilence = 35 * time.Second

// Reporter keeps a machine's Report, and its consent. Safe for concurrent use. Callers must not
// change what they have passed to it, or got from it.
type Reporter struct {
	mu      sync.Mutex
	report  Report
	heard   time.Time     // the gateway
	allowed chan struct{} // closed and replaced when the consent changes
}

// NewReporter is for a daemon that starts now.
func NewReporter() *Reporter {
	return &Reporter{report: Report{Started: time.Now().UTC()}, allowed: make(chan struct{})}
}

// Report returns the machine's Report.
func (r *Reporter) Report() Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.report
	if time.Since(r.heard) > gatewaySilence {
		report.Gateway, report.GatewayLost = nil, report.Gateway != nil
	}
	return report
}

// Allowed returns what the machine allows, and a channel that is closed when that changes.
func (r *Reporter) Allowed() (AllowedRoles, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.report.Allowed, r.allowed
}

// SetAllowed takes what LoadAllowedRoles has read.
func (r *Reporter) SetAllowed(c AllowedRoles) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c == r.report.Allowed {
		return
	}
	r.report.Allowed = c
	close(r.allowed)
	r.allowed = make(chan struct{})
}

// SetGateway takes a gateway's report.
func (r *Reporter) SetGateway(g GatewayReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Gateway = &g
	r.heard = time.Now()
}

// SetGatewayProblem says why the gateway does not run. nil ends that.
func (r *Reporter) SetGatewayProblem(p *Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.GatewayProblem = p
}

// SetNoPools says that the machine starts no FPM.
func (r *Reporter) SetNoPools() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.NoPools = true
}

// SetServices replaces the reports of the services.
func (r *Reporter) SetServices(all []ServiceReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Services = all
}

// SetGates replaces the reports of the gates.
func (r *Reporter) SetGates(all []GateReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Gates = all
}

// SetForwarding replaces the forwarder's problems.
func (r *Reporter) SetForwarding(all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Forwarding = all
}

// SetUnreached replaces the services that the forwarder does not reach.
func (r *Reporter) SetUnreached(all []Unreached) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Unreached = all
}

// SetShortage replaces the last kill for lack of memory. nil ends that.
func (r *Reporter) SetShortage(s *Shortage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Shortage = s
}
