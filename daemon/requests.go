package daemon

import "github.com/honeyant/honeyant/filesystem/fuse"

// MountRequest mounts or unmounts.
type MountRequest struct {
	Volume string `json:"volume,omitempty"`
	Path   string `json:"path"`
	Once   bool   `json:"once,omitempty"` // not again when the daemon restarts
	fuse.Allow
}

// JoinReply is the new node's identity.
type JoinReply struct {
	Node    string `json:"node"`
	Cluster string `json:"cluster"`
	Client  bool   `json:"client,omitempty"` // it only uses files
	// Earlier is another member with the same address: probably this machine, before it lost its
	// directory. It is not removed automatically, since its disk may only be unmounted.
	Earlier string `json:"earlier,omitempty"`
}
