// Package overview has what status and the dashboard show of the applications.
//
// Invariant: its types have no field for an environment, a password or a command.
package overview

import (
	"time"

	"github.com/honeyant/honeyant/internal/records/apps"
	"github.com/honeyant/honeyant/internal/records/hosting/availability"
	"github.com/honeyant/honeyant/internal/records/jobs"
)

// App is an application that is live.
type App struct {
	Name     string             `json:"name"`
	Kind     apps.Kind          `json:"kind,omitempty"`
	State    availability.State `json:"state"` // that of its verdict
	Live     int                `json:"release"`
	Sites    []string           `json:"sites,omitempty"`
	Service  string             `json:"service,omitempty"` // its path
	Address  string             `json:"address,omitempty"` // of that, on each machine
	Machines []string           `json:"machines"`          // that of its service, or else its gateways
	Releases []Release          `json:"releases"`          // the newest first
	Jobs     []jobs.Status      `json:"jobs,omitempty"`
}

// Release is a version of an App.
type Release struct {
	Number int       `json:"number"`
	Time   time.Time `json:"time"`
	Note   string    `json:"note"`
}

// Apps is the applications, those that need a person first.
type Apps struct {
	Shown []App `json:"shown"`
	More  int   `json:"more,omitempty"`

	// Verdicts has all of them, by name. An older leader sends none.
	Verdicts map[string]*availability.Verdict `json:"verdicts,omitempty"`
}
