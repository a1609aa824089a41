package commands

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
)

// The parameters and answers of the command socket that are not in package admin.

// Target names a node, by ID or by name.
type Target struct {
	Node string `json:"node"`
}

// ShowReply is one node with its stores.
type ShowReply struct {
	Node   admin.NodeStatus    `json:"node"`
	Stores []admin.StoreStatus `json:"stores"`
}

// DrainRequest empties a node, or with Undo lets it take data again.
type DrainRequest struct {
	Node string `json:"node"`
	Undo bool   `json:"undo,omitempty"`
}

// DrainProgress is the state of a drain. Done means that the metadata lists no replica on the node,
// and that the other replicas were read back before each drop.
type DrainProgress struct {
	Node     string `json:"node"`
	Left     uint64 `json:"replicas_left"`
	Scanned  bool   `json:"scanned"`
	Stuck    string `json:"stuck,omitempty"`
	Waiting  bool   `json:"waiting,omitempty"` // nothing is left to copy
	Done     bool   `json:"done"`
	SafeNote string `json:"note,omitempty"`
}

// String returns the progress in words.
func (p DrainProgress) String() string {
	switch {
	case p.Done:
		return p.SafeNote
	case !p.Scanned:
		return "looking at all chunks"
	case p.Waiting:
		return fmt.Sprintf("%d replicas left on %s; waiting, since old data is kept for a minute, and some until the next backup (honeyant backup now)", p.Left, p.Node)
	case p.Stuck != "":
		return fmt.Sprintf("%d replicas left on %s; some cannot be moved: %s", p.Left, p.Node, p.Stuck)
	}
	return fmt.Sprintf("%d replicas left on %s", p.Left, p.Node)
}

// RemoveRequest locks a node out.
type RemoveRequest struct {
	Node  string `json:"node"`
	Force bool   `json:"force,omitempty"`
}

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
