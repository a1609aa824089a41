// This file finds out whether a release fits. A full quota should refuse it in Prepare, while the
// previous release still serves.

package release

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// roomForStates returns by how much the states of an Install swell the directory. The first has all
// manifests, and the last is written beside it.
func roomForStates(known state, manifest []byte) int {
	var earlier int
	for _, text := range known.texts {
		earlier += len(text)
	}
	paths, _ := json.Marshal(known.paths) // strings cannot fail
	return max(earlier, len(manifest)) + len(manifest) + len(paths)
}

// isNearlyFull reports whether the directory or its quota may lack the room for a small Install.
func (p *plan) isNearlyFull() bool {
	dir, err := p.dir.Open(".")
	if err != nil { // the Install tells of that
		return false
	}
	defer dir.Close()
	var room unix.Statfs_t
	if unix.Fstatfs(int(dir.Fd()), &room) != nil {
		return false
	}
	return room.Bavail*uint64(room.Bsize) < uint64(2*manyBytes+p.stateRoom) || room.Files > 0 && room.Ffree < 2*manyEntries
}

// tryRoomForStates writes as much as an Install adds to the staged files. Only a write tells, since
// statfs may still count files that are deleted.
func (p *plan) tryRoomForStates(staging *os.Root) error {
	const name = "room"
	if !p.isNearlyFull() {
		return nil
	}
	f, err := staging.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, p.stateRoom))
	return errors.Join(cmp.Or(err, f.Sync()), f.Truncate(0), f.Close(), staging.Remove(name))
}

// explainQuota extends the text, since only that reaches a command on another machine.
func explainQuota(err *error) {
	if errors.Is(*err, syscall.EDQUOT) {
		*err = fmt.Errorf("%w. Each release needs free room, since it removes the old files last. Raise the quota with: honeyant quota set", *err)
	}
}
