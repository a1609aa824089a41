package api

import "fmt"

// Target names a node, by ID or by name.
type Target struct {
	Node string `json:"node"`
}

// ShowReply is one node with its stores.
type ShowReply struct {
	Node   NodeStatus    `json:"node"`
	Stores []StoreStatus `json:"stores"`
	// LocalData says what services keep only on this machine's own disk.
	LocalData string `json:"local_data,omitempty"`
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

// RemoveReply tells which ways into the colony a removal has closed, and which it cannot.
type RemoveReply struct {
	Revoked []string `json:"revoked_tokens"`
	Replace []Step   `json:"replace"` // if the machine is in other hands
}
