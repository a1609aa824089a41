package admin

// UnreachedPolicy is a directory that a change of a policy above it does not reach.
type UnreachedPolicy struct {
	Path   string   `json:"path"`
	Keeps  []string `json:"keeps"`            // KEY=VALUE, of the keys that were given
	Reason string   `json:"reason,omitempty"` // if it is more than that it has a policy of its own
}

// NodeChange is a step that a person is about to take with a machine.
type NodeChange struct {
	Node   string `json:"node"`
	Zone   string `json:"zone,omitempty"` // its new one
	Drain  bool   `json:"drain,omitempty"`
	Remove bool   `json:"remove,omitempty"`
}

// Warning is what a person should know of a step; empty: nothing.
type Warning struct {
	Warning string `json:"warning,omitempty"`
}
