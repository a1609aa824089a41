package api

import "time"

// PatienceRequest sets how long the colony waits for a silent machine. 0 is off.
type PatienceRequest struct {
	Wait time.Duration `json:"wait_nanoseconds"`
}

// PatienceStatus is how long the colony waits for a silent machine, and how long it should.
type PatienceStatus struct {
	Seconds        float64        `json:"seconds"` // 0: off
	AdvisedSeconds float64        `json:"advised_seconds,omitempty"`
	Longest        *SilenceStatus `json:"longest_silence,omitempty"` // of the last seven days
}

// SilenceStatus is a time in which the leader did not hear a machine whose daemon lived through it.
type SilenceStatus struct {
	Node    string    `json:"node"`
	Name    string    `json:"name"`
	Seconds float64   `json:"seconds"`
	Ended   time.Time `json:"ended"`
}
