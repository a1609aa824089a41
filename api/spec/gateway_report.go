// This file defines a gateway's report on its sites. A report may name a file, but never quotes its
// contents.

package spec

import "time"

// GatewayReport is what a running gateway knows of itself.
type GatewayReport struct {
	Addresses []string     `json:"addresses,omitempty"` // at which visitors reach it; IP addresses
	Sites     []SiteReport `json:"sites,omitempty"`

	DNS *DNSReport `json:"dns,omitempty"` // nil unless the colony has a DNS provider
}

// SiteReport is the state of one name of a site on one gateway.
type SiteReport struct {
	Name  string `json:"name"`
	Local bool   `json:"local,omitempty"` // it is the machine's own site, not the colony's

	Version  uint64 `json:"version,omitempty"`  // of the definition that the gateway has tried
	Served   bool   `json:"served,omitempty"`   // that one, or else an earlier one
	Refused  bool   `json:"refused,omitempty"`  // it cannot load that one
	Shadowed bool   `json:"shadowed,omitempty"` // because `gateway add` has given the machine that name
	Probed   bool   `json:"probed,omitempty"`   // the gateway has looked at it since the load

	// Release is that of an application, on which its gate was open during the last probe. Without
	// such a probe, it has only the application's name.
	Release Release `json:"release,omitzero"`

	// Problem says why the gateway does not serve it, or that it answers with errors.
	Problem *Problem  `json:"problem,omitempty"`
	Since   time.Time `json:"since,omitzero"` // of the Problem, or else since it is served

	// Beside means that the last probe has tried a release in copies, while visitors got the one
	// before. TrialProblem is then its result, and Problem stays that of the release before.
	Beside       bool     `json:"beside,omitempty"`
	TrialProblem *Problem `json:"trial_problem,omitempty"`

	// These are only for an application. RefusesFront means that its front page gives a status such
	// as 404, as it may. Unanswered means that a probe behind the closed gate has got no answer,
	// or an error after a request has given up there.
	RefusesFront bool `json:"refuses_front,omitempty"`
	Unanswered   bool `json:"unanswered,omitempty"`

	NeedsCertificate bool      `json:"needs_certificate,omitempty"`
	CertificateFrom  time.Time `json:"certificate_from,omitzero"`
	CertificateUntil time.Time `json:"certificate_until,omitzero"`  // zero if it has none
	CertificateError string    `json:"certificate_error,omitempty"` // of the last attempt

	// PointsTo has the addresses to which the name resolves, if Resolved.
	Resolved bool     `json:"resolved,omitempty"`
	PointsTo []string `json:"points_to,omitempty"`
}

// Answers reports whether the gateway's last probe of the site has found no fault.
func (r SiteReport) Answers() bool { return r.Served && r.Probed && (r.Problem == nil || r.Refused) }

// ReleaseProblem returns the fault that the last probe has found in Release.
func (r SiteReport) ReleaseProblem() *Problem {
	if r.Beside {
		return r.TrialProblem
	}
	return r.Problem
}

// Certified reports whether the site has a valid certificate there, or needs none.
func (r SiteReport) Certified(now time.Time) bool {
	return !r.NeedsCertificate || r.CertificateUntil.After(now)
}
