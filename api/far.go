package api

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
	PastFrom   time.Time `json:"past_from,omitzero"` // the oldest kept recovery point that is whole
	PastPoints int       `json:"past_points"`
	Problem    string    `json:"problem,omitempty"`

	PastDamaged int       `json:"past_damaged,omitempty"` // kept points that have lost data
	PastChecked time.Time `json:"past_checked,omitzero"`  // since then the others were found there, or made
	// Lacks says what the newest point lacks, which is of IncompleteAt. LagSeconds and AsOf are
	// then those of the last complete one.
	Lacks        string    `json:"lacks,omitempty"`
	IncompleteAt time.Time `json:"incomplete_at,omitzero"`
	Overtaken    bool      `json:"overtaken,omitempty"` // a zone with points from another copy of the colony
	Emptied      bool      `json:"emptied,omitempty"`   // a bucket whose marker is gone or damaged
}
