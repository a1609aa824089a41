// This file defines a machine's report on whether it can run a given version of a service.

package spec

import "time"

// ServiceReportPace is the longest time between two reports of `honeyant service run`.
const ServiceReportPace = 10 * time.Second

// ServiceReport is the state of one of the colony's services on one machine.
type ServiceReport struct {
	Path    string    `json:"path"`              // Service.Path
	Version uint64    `json:"version,omitempty"` // of its entry in the registry
	Lacks   []Problem `json:"lacks,omitempty"`   // why the machine cannot run it
	Answers bool      `json:"answers,omitempty"` // it runs here, and has finished its start

	// Preparing is work before a start that ends by itself, such as fetching an image.
	Preparing bool `json:"preparing,omitempty"`
	// Idle means that it runs without an answer, and was seen to read and write next to nothing.
	Idle bool `json:"idle,omitempty"`
	// Tried means that a trial has shown that it would start here, without moving the service.
	Tried bool `json:"tried,omitempty"`
	// Doubts say why a trial has failed. The machine then does not count, but may still get it.
	Doubts []Problem `json:"doubts,omitempty"`
	// LocalData names what it keeps on this machine's own disk, and would lose in a move.
	LocalData []Problem `json:"local_data,omitempty"`
	// Unwalled says why the machine cannot close the port, although the definition asks for that.
	Unwalled string `json:"unwalled,omitempty"`
	// Watches is false for a runner of 0.6.0, which knows nothing of such data.
	Watches bool `json:"watches,omitempty"`

	// Faults names the parts that fail while the command runs, such as a container.
	Faults []Problem `json:"faults,omitempty"`
	// Warming means that a part has not yet shown whether it works. A trial waits for that.
	Warming bool `json:"warming,omitempty"`
	// Refused has the applications that have used up their share of this database server.
	Refused []ExceededLimit `json:"refused,omitempty"`
}

// IsOutdated reports whether a runner of 0.6.0 has sent the report. A runner outlives upgrades.
func (r *ServiceReport) IsOutdated() bool { return !r.Watches && len(r.Lacks) == 0 }

// ExceededLimit is what a database server refuses one application.
type ExceededLimit struct {
	App  string `json:"app"`
	What string `json:"what"` // "writes" or "connections"
	Problem
}
