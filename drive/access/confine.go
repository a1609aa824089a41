// This file confines a site to the colony's mount, since any client can replace a directory by a
// symlink. No symlink may lead from a site to this machine's own files.

package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// confined has the mount point of each confined directory, by the directory's configured path.
// Nothing leaves it: requests of an old configuration may still run.
var confined sync.Map

// Confine keeps the doors of dir inside the colony that is mounted at mount. A symlink may lead to
// the mount's parent, as /srv does on some systems.
func Confine(dir, mount string) {
	confined.Store(dir, RealMount(mount))
}

// RealMount resolves the symlinks above a mount point, and does not touch the mount.
func RealMount(mount string) string {
	return join(RealPath(filepath.Dir(mount)), filepath.Base(mount))
}

var errLeavesColony = errors.New("a symlink leads out of the colony; put the directory back in its place")

// Mounted fails for a confined directory whose colony is not mounted. It touches no file system.
func Mounted(dir string) error {
	mount, ok := confined.Load(dir)
	if !ok {
		return nil
	}
	s, err := protected.current()
	if err != nil {
		return err
	}
	_, err = s.mountFor(dir, mount.(string))
	return err
}

// ErrNoDirectory means that a site's directory is gone.
var ErrNoDirectory = errors.New("there is no directory")

// CheckDirectory says why dir cannot be served now. It waits for a file system that hangs.
func CheckDirectory(dir string) error {
	if err := Mounted(dir); err != nil {
		return err
	}
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return fmt.Errorf("%w %s", ErrNoDirectory, dir)
	}
	top, linkErr := filepath.EvalSymlinks(dir)
	s, tableErr := protected.current()
	for _, err := range []error{err, linkErr, tableErr} {
		if err != nil {
			return err
		}
	}
	_, err = s.mountFor(dir, top)
	for _, pages := range []bool{true, false} {
		if err == nil {
			_, err = tenantOf(dir, top, pages)
		}
	}
	if errors.Is(err, errMoved) { // a request would try again
		return nil
	}
	return err
}

// mountFor returns the mount point of a confined directory with the real path top, and "" for any
// other directory.
func (s *secrets) mountFor(dir, top string) (mount string, err error) {
	found, ok := confined.Load(dir)
	if !ok {
		return "", nil
	}
	mount = found.(string)
	if _, ok := s.colonies[mount]; !ok {
		return "", fmt.Errorf("the colony is not mounted at %s; see: honeyant status", mount)
	}
	if !within(top, mount) {
		return "", fmt.Errorf("%s: %w", dir, errLeavesColony)
	}
	return mount, nil
}
