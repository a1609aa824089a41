package fuse

import (
	"bytes"
	"fmt"
	"os"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
)

// unknownID is FUSE_INVALID_UIDGID. Once ID-mapped mounts are allowed, it is the caller of every
// request that creates no inode, on mapped and plain mounts alike (doc/internals/fuse.md).
const unknownID = ^uint32(0)

// byRoot reports whether the caller's file system UID is 0. It errs towards true, for a caller that
// /proc does not show.
func byRoot(h *gofuse.InHeader) bool {
	if h.Uid != unknownID {
		return h.Uid == 0
	}
	raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.Pid)) // an error leaves no line
	_, rest, _ := bytes.Cut(raw, []byte("\nUid:"))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	ids := bytes.Fields(line) // real, effective, saved, file system
	return len(ids) != 4 || string(ids[3]) == "0"
}
