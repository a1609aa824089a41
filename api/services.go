package api

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
)

// ServiceStatus is a directory for which machines run `honeyant run --one`.
type ServiceStatus struct {
	Path    string   `json:"path"`
	Inode   uint64   `json:"inode"`
	State   string   `json:"state"`          // running, starting, stopping, silent, waiting, ended
	Node    string   `json:"node,omitempty"` // that owns the directory
	Name    string   `json:"name,omitempty"` // of that node
	Epoch   uint64   `json:"epoch,omitempty"`
	Here    bool     `json:"here,omitempty"` // that node is the one that was asked
	Standby []string `json:"standby"`        // names of the machines that wait to take over

	Problems []ServiceProblem `json:"problems,omitempty"` // the worst first

	// Version is that of the stored definition, which the problems and all below are about.
	Version uint64 `json:"version,omitempty,string"`
	// Proven means that it runs, and has answered for 10 s since its last start.
	Proven bool `json:"proven,omitempty"`
	// Untried names those of Standby that have not shown that they can run it.
	Untried []string `json:"untried,omitempty"`
	// Failed has the machines on which its last start has failed. They do not count either.
	Failed []ServiceFailure `json:"failed,omitempty"`
	// Memory is what it needs, and FreeMemory what those of Standby have, as far as that is known.
	Memory     int64            `json:"memory_bytes,omitempty"`
	FreeMemory map[string]int64 `json:"free_memory_bytes,omitempty"`

	// Copies is nil unless it is an application in copies. Node is then one that runs a copy, and
	// Standby has the other machines that do, or could.
	Copies *spec.Copies `json:"copies,omitempty"`

	// Verdict is only in a Status.
	Verdict *availability.Verdict `json:"verdict,omitempty"`
}

// ServiceFailure is a start that has failed.
type ServiceFailure struct {
	Machine string `json:"machine"` // its name
	Cause   string `json:"cause"`
	Epoch   uint64 `json:"epoch"` // of that run
}

// ServiceProblem tells that a service's command was killed, forks, hangs or keeps exiting.
type ServiceProblem struct {
	Kind     string    `json:"kind"` // killed, forked, exits, hangs, unreached, settings
	Text     string    `json:"text"`
	Do       string    `json:"do"`
	Count    int       `json:"count"`    // of exits in a row; 1 for a kill
	Machines []string  `json:"machines"` // their names
	At       time.Time `json:"at"`       // the last time
	Epoch    uint64    `json:"epoch"`    // of that run
}

// Whole reports whether the colony's health is ok, or would be without its failing services.
func (s *Status) Whole() bool {
	failing := func(f Finding) bool { return f.Effect == "failing" }
	other := func(f Finding) bool { return f.Effect != "" && !failing(f) }
	return s.Health == "ok" || slices.ContainsFunc(s.Findings, failing) && !slices.ContainsFunc(s.Findings, other)
}
