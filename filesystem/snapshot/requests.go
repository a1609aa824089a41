// This file has the requests and replies of the daemon's methods for snapshots.

package snapshot

// Request asks for a snapshot of a tree or a file.
type Request struct {
	Path string `json:"path"`
	Name string `json:"name,omitempty"` // empty: after the tree and the time
}

// CreateReply is a snapshot that is being made. Root is the mount in which its tree lies.
type CreateReply struct {
	Snapshot
	Root string `json:"root"`
}

// RestoreReply is a restore that has begun. Root is the mount into which it goes.
type RestoreReply struct {
	Restored
	Root string `json:"root"`
}

// RestoredRequest asks for the progress of a restore.
type RestoredRequest struct {
	ID string `json:"id"`
}

// ScheduleRequest adds a schedule. With Remove it removes the tree's schedules, or only the one
// with the given interval.
type ScheduleRequest struct {
	Schedule
	Remove bool `json:"remove,omitempty"`
	// KeepOmitted leaves an existing schedule's Keep alone.
	KeepOmitted bool `json:"keep_omitted,omitempty"`
}
