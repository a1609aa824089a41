package handlers

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// The parameters and answers of the command socket that are not in package admin.

// Requests about a node, and their answers.
type (
	Target        = api.Target
	ShowReply     = api.ShowReply
	DrainRequest  = api.DrainRequest
	DrainProgress = api.DrainProgress
	RemoveRequest = api.RemoveRequest
)

// LabelRequest changes a node's name or zone.
type LabelRequest struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	Zone string `json:"zone,omitempty"`
}

// PathRequest asks about a path, absolute in this machine's name space, below a mount.
type PathRequest struct {
	Path     string `json:"path"`
	InVolume bool   `json:"in_volume,omitempty"` // policies only: below the root of the volume instead; needs no mount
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
