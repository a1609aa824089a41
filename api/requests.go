// This file has the requests and replies about paths, quotas, hand-overs and tokens.

package api

import "github.com/honeyant/honeyant"

// PathRequest asks about a path, absolute in this machine's name space, below a mount.
type PathRequest struct {
	Path     string `json:"path"`
	InVolume bool   `json:"in_volume,omitempty"` // policies only: below the root of the volume instead; needs no mount
}

// QuotaRequest changes the limits of a directory. A nil limit stays as it is, and 0 is none.
type QuotaRequest struct {
	PathRequest
	Bytes *int64 `json:"bytes,omitempty"`
	Files *int64 `json:"files,omitempty"`
}

// QuotaStatus is a directory quota. A limit of 0 is none.
type QuotaStatus struct {
	Path       string `json:"path"`
	UsedBytes  int64  `json:"used_bytes"`
	LimitBytes int64  `json:"limit_bytes"`
	UsedFiles  int64  `json:"used_files"`
	LimitFiles int64  `json:"limit_files"`
	Counting   bool   `json:"counting,omitempty"` // existing files are still being counted
}

// HandOverRequest moves a service away from the owner of an epoch.
type HandOverRequest struct {
	Dir   honeyant.Ino `json:"inode"`
	Epoch uint64       `json:"epoch"`
	To    string       `json:"to,omitempty"` // a node's ID or name; default: any that stands by
}

// RevokeRequest names a join token.
type RevokeRequest struct {
	Token string `json:"token"`
}
