package fuse

import (
	"strings"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// unknownID is FUSE_INVALID_UIDGID. Once ID-mapped mounts are allowed, it is the caller of every
// request that creates no inode, on mapped and plain mounts alike.
const unknownID = ^uint32(0)

// byRoot reports whether the caller's file system UID is 0. It errs towards true, for a caller that
// /proc does not show.
func byRoot(h *gofuse.InHeader) bool {
	if h.Uid != unknownID {
		return h.Uid == 0
	}
	ids := strings.Fields(proc.Of(h.Pid).Status().Text("Uid")) // real, effective, saved, file system
	return len(ids) != 4 || ids[3] == "0"
}
