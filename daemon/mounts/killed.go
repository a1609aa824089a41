package mounts

import (
	"errors"

	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// abortOrphans ends the connections at the wanted paths if their holder was killed but cannot exit.
// It waits for a request that no daemon can answer any more, and so do the programs.
func abortOrphans(m *Table, wanted map[string]*wantedMount) error {
	if !m.outliving.killed {
		return nil
	}
	m.o.Log.Warn("the holder was killed and cannot exit; ending its mounts", "see", "honeyant help troubleshooting#a-killed-daemon-does-not-exit")
	all, err := proc.Mounts()
	for _, mount := range all {
		w := wanted[mount.Point]
		if w == nil || w.first || mount.Type != "fuse.honeyant" || m.outliving.isLeft(mount.Point) {
			continue
		}
		err = errors.Join(err, fuse.Abort(mount.Minor))
	}
	return err
}
