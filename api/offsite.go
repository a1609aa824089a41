package api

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

// OffSiteStatus tells how much of the file data has a copy in a far zone or a bucket. The sizes
// count each byte once, with the trash and snapshots.
type OffSiteStatus struct {
	Counted        bool  `json:"counted"`            // else the sizes are not known yet, and 0
	Applying       bool  `json:"applying,omitempty"` // a policy has not reached all its files yet
	Behind         bool  `json:"behind,omitempty"`   // a restore would lack the newest changes
	Bytes          int64 `json:"bytes"`
	CoveredBytes   int64 `json:"covered_bytes"`   // the copy is there, and the newest metadata there name it
	PendingBytes   int64 `json:"pending_bytes"`   // a policy asks for it
	UncoveredBytes int64 `json:"uncovered_bytes"` // none does

	// In the volume: the directories at which the cover begins, and those at which it ends.
	Covered       []string       `json:"covered"`
	MoreCovered   int            `json:"more_covered,omitempty"`
	Uncovered     []UncoveredDir `json:"uncovered"`
	MoreUncovered int            `json:"more_uncovered,omitempty"`
}

// UncoveredDir is a directory whose files get no copy in a far zone or a bucket.
type UncoveredDir struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}
