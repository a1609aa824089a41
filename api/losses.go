package api

import "time"

// LossList is a page of what `honeyant losses --json` prints.
type LossList struct {
	Losses []Loss `json:"losses"` // the oldest first
	// Elsewhere are the machines that hold losses which the colony's record lacks.
	Elsewhere []string `json:"elsewhere,omitempty"`
	// Unreached tells why the colony's record could not be read. Losses then has only held ones.
	Unreached string `json:"unreached,omitempty"`
	// ConflictBytes is the size of the files in /.conflicts, also of acknowledged ones.
	ConflictBytes int64    `json:"conflict_bytes,omitempty"`
	Seen          LossMark `json:"seen"`
}

// LossMark stands for a LossList in its acknowledgement.
type LossMark struct {
	Record uint64 `json:"record"`
	Held   uint64 `json:"held"`
	// After and Next are the cursors around the page. The mark also asks for the next page.
	After []byte `json:"after,omitempty"`
	Next  []byte `json:"next,omitempty"`
}

// Loss is something that the colony has given up, and that nobody has acknowledged yet.
type Loss struct {
	Kind    string    `json:"kind"`           // write, sync-log, trash, file, store, rollback, restore, conflict
	Path    string    `json:"path,omitempty"` // from the root of the volume, as far as it is known
	Inode   uint64    `json:"inode,omitempty"`
	Node    string    `json:"node,omitempty"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Count   uint64    `json:"count"`
	Bytes   uint64    `json:"bytes,omitempty"`
	Changes uint64    `json:"changes,omitempty"` // of names or attributes
	Detail  string    `json:"detail,omitempty"`

	Rest      bool `json:"rest,omitempty"`      // further losses of the kind, all at or below path
	Held      bool `json:"held,omitempty"`      // only this machine knows of it so far
	Searching bool `json:"searching,omitempty"` // the leader is still looking for paths
}
