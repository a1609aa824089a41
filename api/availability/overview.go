// This file defines what status and the dashboard show of applications. Its types must have no
// field for an environment, a password or a command.

package availability

import (
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// AppOverview is an application that is live.
type AppOverview struct {
	Name     string            `json:"name"`
	Kind     spec.AppKind      `json:"kind,omitempty"`
	State    State             `json:"state"` // that of its verdict
	Live     int               `json:"release"`
	Sites    []string          `json:"sites,omitempty"`
	Service  string            `json:"service,omitempty"` // its path
	Address  string            `json:"address,omitempty"` // of that, on each machine
	Machines []string          `json:"machines"`          // those of its service, or else its gateways
	Releases []ReleaseOverview `json:"releases"`          // the newest first
	Jobs     []spec.JobStatus  `json:"jobs,omitempty"`
}

// ReleaseOverview is a version of an AppOverview.
type ReleaseOverview struct {
	Number int       `json:"number"`
	Time   time.Time `json:"time"`
	Note   string    `json:"note"`
}

// Overview is the applications, those that need a person first.
type Overview struct {
	Shown []AppOverview `json:"shown"`
	More  int           `json:"more,omitempty"`

	// Verdicts has all of them, by name.
	Verdicts map[string]*Verdict `json:"verdicts,omitempty"`
}
