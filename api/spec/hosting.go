// This file defines what each machine reports of the colony's sites and services, for the daemon,
// the gateway and the commands. A report holds no secret, and a definition holds no address or path
// of a single machine.

package spec

import (
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/shell"
)

// Report is what one machine knows of the sites and services on it.
type Report struct {
	Allowed AllowedRoles `json:"allowed"`
	Started time.Time    `json:"started"` // its daemon, which has heard nothing from before

	// Gateway is nil if no gateway has reported lately. GatewayProblem may then say why.
	Gateway        *GatewayReport `json:"gateway,omitempty"`
	GatewayProblem *Problem       `json:"gateway_problem,omitempty"`
	GatewayLost    bool           `json:"gateway_lost,omitempty"` // one has reported to this daemon before

	// NoPools says that systemd does not run its daemon, so PHP cannot have an own user there.
	NoPools bool `json:"no_pools,omitempty"`

	Gates []GateReport `json:"gates,omitempty"` // of the applications that have a site

	Services []ServiceReport `json:"services,omitempty"`
	// Forwarding says what keeps connections from the services, each with the next step.
	Forwarding []string `json:"forwarding,omitempty"`
	// Unreached has the services to whose machine this one cannot connect.
	Unreached []Unreached `json:"unreached,omitempty"`

	Shortage *Shortage `json:"shortage,omitempty"` // the last one, for an hour

	Stalled bool   `json:"stalled,omitempty"` // its writes wait for the colony
	Bytes   uint64 `json:"bytes,omitempty"`   // read and written on its mounts
}

// Unreached is a service that the applications of one machine do not reach.
type Unreached struct {
	Path  string `json:"path"`
	Owner string `json:"owner"` // the ID of the machine that was tried
	Cause string `json:"cause"`
}

// Shortage is a kill for lack of memory, with the application that held most just before.
type Shortage struct {
	At        time.Time `json:"at"`
	App       string    `json:"app"`
	Bytes     int64     `json:"bytes"`
	Processes int       `json:"processes"`
	Total     int64     `json:"total_bytes"` // of the machine
}

// Problem is something that a person has to mend.
type Problem struct {
	Text string `json:"text"`
	Do   string `json:"do,omitempty"` // the next step, as a command if there is one
}

const restoreStep = "If it was deleted from the colony, bring it back: honeyant restore "

// MissingDirectory is the problem of a site or service whose directory is gone.
func MissingDirectory(dir string) *Problem {
	return &Problem{Text: "there is no directory " + dir, Do: restoreStep + shell.Word(dir)}
}

// IsMissingDirectory reports whether p is such a problem. One step mends it for all machines.
func (p Problem) IsMissingDirectory() bool { return strings.Contains(p.Do, restoreStep) }

// Machine is a member with its Report.
type Machine struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Up   bool   `json:"up"`
	// Heard is false if it did not answer. Report then has only what it had stored: its consent,
	// and the addresses of its gateway.
	Heard  bool   `json:"heard"`
	Report Report `json:"report"`
}

// SiteReports returns what its gateway says of the colony's sites, by their keys.
func (m *Machine) SiteReports() map[string]*SiteReport {
	byKey := map[string]*SiteReport{}
	if g := m.Report.Gateway; g != nil {
		for i, r := range g.Sites {
			if !r.Local {
				byKey[SiteKey(r.Name)] = &g.Sites[i]
			}
		}
	}
	return byKey
}
