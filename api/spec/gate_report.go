// This file defines a machine's report on whether it has drained an application's requests for a
// given release. The directory may change only when all machines have. A silent machine never
// counts as drained.

package spec

import "slices"

// GateState is how far a machine has come with a release.
type GateState string

// The states, in their order.
const (
	GateDraining GateState = "draining" // new requests wait, and earlier ones still run
	GateClosed   GateState = "closed"   // none runs, nor does the application's PHP
	GateBeside   GateState = "beside"   // requests pass to the copies of the release before
	GateTrying   GateState = "trying"   // only probes reach the release
	GateOpen     GateState = "open"
)

// Runs reports whether the release is in place, and gets requests.
func (s GateState) Runs() bool { return s == GateTrying || s == GateOpen }

// GateReport is the gate of one application on one machine.
type GateReport struct {
	Release Release   `json:"release"` // that its sites name
	State   GateState `json:"state"`
	Problem *Problem  `json:"problem,omitempty"` // why the release cannot be installed
}

// Gate returns the zero value if the machine knows no site of that application.
func (r *Report) Gate(app string) GateReport {
	i := slices.IndexFunc(r.Gates, func(g GateReport) bool { return g.Release.App == app })
	if i < 0 {
		return GateReport{}
	}
	return r.Gates[i]
}

// Undrained names the machines that may still serve what sites have named before this release.
// A pause has drained once there is none for its release, which has Paused set.
func Undrained(machines []Machine, r Release) (names []string) {
	for _, m := range machines {
		g := m.Report.Gate(r.App)
		if m.Up && m.Report.Allowed.Sites && (g.Release != r || g.State == GateDraining || g.State == GateBeside) {
			names = append(names, m.Name)
		}
	}
	return names
}
