// The gateway, the daemon and the commands exchange these, and none of them imports another.

package webui

import "time"

// Question is the parameter of colony.folders and colony.events.
type Question struct {
	// Limited is for whoever may only look: it names no user and no folder.
	Limited bool `json:"limited,omitempty"`
}

// LimitedParams returns the parameters with which a method is asked for whoever may only look.
func LimitedParams(method string) []byte {
	if method == "colony.folders" || method == "colony.events" {
		return []byte(`{"limited":true}`)
	}
	return nil
}

// Folder is a directory with everything below it. Its size is before compression and copies.
type Folder struct {
	Path  string `json:"path"`
	Bytes uint64 `json:"bytes"`
	Files uint64 `json:"files"`
}

// Folders tells what fills the disks.
type Folders struct {
	Largest       []Folder  `json:"largest"` // the largest first, which is the whole tree
	TrashBytes    uint64    `json:"trash_bytes"`
	SnapshotBytes uint64    `json:"snapshot_bytes"` // that only snapshots need
	Counted       time.Time `json:"counted,omitzero"`
	Counting      bool      `json:"counting,omitempty"` // a newer count runs
	Limited       bool      `json:"limited,omitempty"`
	Problem       string    `json:"problem,omitempty"` // why the last count failed
}

// Act is the parameter of audit.act: what an administrator does, for the leader's log.
type Act struct {
	User  string `json:"user"`
	From  string `json:"from"` // the browser's address
	Site  string `json:"site"`
	Text  string `json:"text"` // such as "take a snapshot of /photos"; no secrets
	State string `json:"state"`
}

// The states of an Act. One that has failed may have taken effect in part.
const (
	Asked   = "asked"
	Done    = "done"
	Refused = "refused"
	Failed  = "failed"
)
