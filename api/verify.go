package api

import "time"

// The outcomes of a drill, and of each of its sources.
const (
	VerifyOK        = "ok"
	VerifyFailed    = "failed"    // a restore would fail, or lose files
	VerifyUnchecked = "unchecked" // no loss was found, but not all could be checked
)

// VerifyRequest asks whether the backups would restore.
type VerifyRequest struct {
	All bool `json:"all"` // read every chunk, not a sample
}

// VerifyReport is what `honeyant backup verify --json` prints.
type VerifyReport struct {
	State   string         `json:"state"` // the worst of the sources: ok, unchecked, failed
	At      time.Time      `json:"at"`
	All     bool           `json:"all"` // every chunk was to be read
	Sources []VerifySource `json:"sources"`
}

// VerifySource tells what a restore from one place would bring back.
type VerifySource struct {
	Kind    string `json:"kind"` // colony, zone, bucket
	Name    string `json:"name,omitempty"`
	State   string `json:"state"`             // ok, unchecked, failed
	Problem string `json:"problem,omitempty"` // why it is not ok

	Backup      uint32    `json:"backup,omitempty"` // its number; absent if none could be read
	Made        time.Time `json:"made,omitzero"`
	Inodes      uint64    `json:"inodes"`
	ChunksFound uint64    `json:"chunks_found"`
	ChunksRead  uint64    `json:"chunks_read"`
	BytesRead   uint64    `json:"bytes_read"`

	Lost       uint64     `json:"lost"`                 // files
	LostFiles  []LostFile `json:"lost_files,omitempty"` // the first of them
	Changed    uint64     `json:"changed"`              // files that have changed or gone since, and whose old data is deleted
	NotCovered uint64     `json:"not_covered"`          // files that no policy sends there
	Pending    uint64     `json:"pending"`              // files that are still on their way there
	Unchecked  uint64     `json:"unchecked"`            // files with data that only a silent store has

	SilentStores []string `json:"silent_stores,omitempty"`

	// The oldest kept recovery point that status states, and the sample that was read of it.
	PastMade       time.Time `json:"past_made,omitzero"`
	PastChunksRead uint64    `json:"past_chunks_read,omitempty"`
	PastBytesRead  uint64    `json:"past_bytes_read,omitempty"`
	PastDamaged    int       `json:"past_damaged,omitempty"` // kept points that have lost data
}

// Title names the source in a sentence.
func (s *VerifySource) Title() string {
	if s.Name == "" {
		return "the colony's own stores"
	}
	return s.Kind + " " + s.Name
}

// DrillStatus is the last check of the backups, by `honeyant backup verify` or the monthly job.
type DrillStatus struct {
	State string    `json:"state"` // ok, unchecked, failed; it stays failed until the source passes
	At    time.Time `json:"at"`
	Next  time.Time `json:"next"`
}
