// Package availability works out whether the colony's sites and services are served, and how many
// machines may fail before one is not. It is a pure function of what the leader has heard.
//
// Invariant: only a fresh report makes anything served, and only a fit machine counts as a spare.
// What has not been heard is Unknown, and never Down.
package availability

import (
	"math"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// startTime is how long a new or changed definition may take to come into effect.
	startTime = time.Minute
	// reportTime is how long a daemon that has started may wait for its gateway and its runners.
	reportTime = 35 * time.Second
)

// State is how a site or a service fares.
type State string

// The states of a site or service. A gateway has these for one site, and some more.
const (
	Served   State = "served"
	Starting State = "starting"
	Unknown  State = "unknown"
	Down     State = "down" // of a gateway: its machine is
)

// Colony is what the leader knows.
type Colony struct {
	Machines   []Machine // without clients
	Sites      []Definition
	Services   []Run
	Apps       []App
	Purges     []spec.StuckPurge
	Migrations []spec.MigrationReport
	Settled    bool   // the leader has led for so long that all runners have reported
	Damage     string // why definitions may be missing
}

// Definition is a site or service that the colony has stored.
type Definition struct {
	Name string // of a service, its path
	App  string // whose it is, if any
	Age  time.Duration
	// Debut marks a site whose application has never worked, while its deploy is on trial.
	Debut bool
}

// Young reports whether it may not be in effect yet. It allows for a leader whose clock is behind
// that of the last one.
func (d *Definition) Young() bool { return d.Age.Abs() < startTime }

// Machine is a member of the colony.
type Machine struct {
	ID, Name string
	Up       bool
	Fit      bool // it is up, and neither silent nor unfit
	Heard    bool // else Report has only what the machine has stored
	Report   spec.Report
	Uptime   time.Duration // of its daemon, if it was heard
	Clock    time.Time     // its own, at that moment

	FreeMemory int64 // 0 if it is not known

	// The colony has stored these, so they are known while the gateway is not heard.
	Added     []string // its own sites
	Addresses []string // of its gateway
}

func (m *Machine) String() string { return human.Machine(m.ID, m.Name) }

// Unsure reports whether the machine may run more than the leader has heard of.
func (m *Machine) Unsure() bool { return m.Up && (!m.Heard || m.Uptime < reportTime) }

// Assessment is the state of all sites and services, the worst first.
type Assessment struct {
	Sites    []Site
	Services []Service

	damaged bool // parts of an application may be missing
	runners int  // the machines that are fit, and allow services
}

// Assess judges each site and service.
func (c *Colony) Assess() Assessment {
	return Assessment{Sites: c.sites(), Services: c.services(), damaged: c.Damage != "", runners: c.runners()}
}

// rank sorts what needs a person to the front.
func rank(s State, canLose int) int {
	switch {
	case s == Down:
		return 0
	case s != Served:
		return 1
	case canLose == 0:
		return 2
	}
	return 3
}

// Summary has the figures for the first sentence of status. It names nothing.
type Summary struct {
	Sites    Count `json:"sites"`
	Services Count `json:"services"`
	// CanLose is how many machines may fail at once, with all files, sites and services left.
	CanLose int `json:"can_lose_nodes"`
}

// Count counts sites or services.
type Count struct {
	Total   int `json:"total"`
	Down    int `json:"down"`
	Unknown int `json:"unknown"`  // also those that start
	NoSpare int `json:"no_spare"` // of those that are served
}

func (c *Count) add(s State, canLose int) {
	c.Total++
	switch {
	case s == Down:
		c.Down++
	case s != Served:
		c.Unknown++
	case canLose == 0:
		c.NoSpare++
	}
}

// Summary sums up for a colony whose files can spare so many machines. It is zero if there is no
// site and no service.
func (a *Assessment) Summary(files int) (sum Summary) {
	least := math.MaxInt
	for _, s := range a.Sites {
		sum.Sites.add(s.State, s.CanLose)
		least = min(least, s.CanLose)
	}
	for _, s := range a.Services {
		sum.Services.add(s.State, s.CanLose)
		least = min(least, s.CanLose)
	}
	if least != math.MaxInt {
		sum.CanLose = min(files, least)
	}
	return sum
}
