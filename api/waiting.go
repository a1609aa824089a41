package api

import "time"

// WaitingFile is a file that cannot be used until its newest synced writes are back.
type WaitingFile struct {
	Path   string    `json:"path"` // from the root of the volume, or "inode N"
	Inode  uint64    `json:"inode"`
	Since  time.Time `json:"since"` // under this leader
	Reason string    `json:"reason"`
}

// ReleaseRequest ends the wait of the WaitingFile with that path.
type ReleaseRequest struct {
	Path string `json:"path"`
}

// Released is the answer to a ReleaseRequest.
type Released struct {
	Path string `json:"path"`
	Lost bool   `json:"lost"` // false: a sound copy came just in time
}
