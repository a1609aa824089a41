package api

import "time"

// Unstored is what programs have written on one machine, and what is late in leaving its memory.
type Unstored struct {
	Node    string         `json:"node"`
	Files   int            `json:"files"`
	Bytes   int64          `json:"bytes"`
	Stalled bool           `json:"stalled,omitempty"` // storing has failed; otherwise it is only slow
	Oldest  []UnstoredFile `json:"oldest"`
}

// UnstoredFile is one such file.
type UnstoredFile struct {
	Path   string    `json:"path"`
	Inode  uint64    `json:"inode"`
	Bytes  int64     `json:"bytes"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
}

// MappedFile is a file whose mapped pages several machines have written without a lock.
type MappedFile struct {
	Path  string   `json:"path"`
	Inode uint64   `json:"inode"`
	Nodes []string `json:"nodes"`
}
