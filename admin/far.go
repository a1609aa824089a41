package admin

import "time"

// FarStatus tells how far behind the far copy in one zone or bucket is.
type FarStatus struct {
	Name  string   `json:"name"`
	Kind  string   `json:"kind"`  // zone, bucket
	Paths []string `json:"paths"` // in the volume: the directories whose policies name it
	// LagSeconds is how much a restore from there would lose at most; nil if it cannot restore yet.
	LagSeconds *float64  `json:"lag_seconds,omitempty"`
	AsOf       time.Time `json:"as_of,omitzero"`     // that moment
	Partial    bool      `json:"partial,omitempty"`  // a policy has changed since: what it adds is missing
	LagBytes   int64     `json:"lag_bytes"`          // of file data that has not arrived
	Counted    bool      `json:"counted"`            // else LagBytes is not known yet
	PastFrom   time.Time `json:"past_from,omitzero"` // the oldest kept recovery point
	PastPoints int       `json:"past_points"`
	Problem    string    `json:"problem,omitempty"`
}
