// This file finds out whether a release fits. A full quota should refuse it in Prepare, while the
// previous release still serves.

package release

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// isNearlyFull reports whether a directory or its quota may lack the room for a small Install.
func isNearlyFull(root *os.Root) bool {
	dir, err := root.Open(".")
	if err != nil { // the Install tells of that
		return false
	}
	defer dir.Close()
	var room unix.Statfs_t
	if unix.Fstatfs(int(dir.Fd()), &room) != nil {
		return false
	}
	return room.Bavail*uint64(room.Bsize) < 2*manyBytes || room.Files > 0 && room.Ffree < 2*manyEntries
}

// tryRoomForState writes as much as an Install adds to the staged files: a state with both
// manifests. Only a write tells, since statfs may still count files that are deleted.
func (t *Tree) tryRoomForState(staging *os.Root, manifestSize int) error {
	const name = "room"
	present, err := t.Dir.Lstat(StateFile)
	if err != nil || !isNearlyFull(t.Dir) { // a first Install stops nothing
		return nil
	}
	f, err := staging.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, min(present.Size(), maxState)+int64(manifestSize)))
	return errors.Join(cmp.Or(err, f.Sync()), f.Truncate(0), f.Close(), staging.Remove(name))
}

// explainQuota extends the text, since only that reaches a command on another machine.
func explainQuota(err *error) {
	if errors.Is(*err, syscall.EDQUOT) {
		*err = fmt.Errorf("%w. Each release needs free room, since it removes the old files last. Raise the quota with: honeyant quota set", *err)
	}
}
