package handlers

import "github.com/honeyant/honeyant"

// The parameters and answers of the command socket that are not in package api.

// LabelRequest changes a node's name or zone.
type LabelRequest struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	Zone string `json:"zone,omitempty"`
}

// PolicyRequest sets or removes the policy of a directory.
type PolicyRequest struct {
	Path   string          `json:"path"`
	Policy honeyant.Policy `json:"policy"`        // all of it, if Set is empty
	Set    []string        `json:"set,omitempty"` // KEY=VALUE words for what changes

	InVolume bool `json:"in_volume,omitempty"` // as in PathRequest
	Remove   bool `json:"remove,omitempty"`
}

// WorkerRequest names a background job.
type WorkerRequest struct {
	Name string `json:"name"`
	// Percent is how much of the time the job may work, 1 to 100; for worker.pace.
	Percent float64 `json:"percent,omitempty"`
	Auto    bool    `json:"auto,omitempty"` // the default pace
}
