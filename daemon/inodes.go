package daemon

// A disk without free inodes gives the error of a full one, beside any number of free bytes. The
// metadata's databases need new files, also to open. So the node says which it is.

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// lacksInodes reports whether dir takes no new file for that reason. The count alone is no proof:
// some file systems make it up.
func lacksInodes(fs vfs.FS, dir string) bool {
	if !diskspace.Of(dir).Exhausted() {
		return false
	}
	name := filepath.Join(dir, probeFile+".tmp")
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, _ = f.Close(), fs.Remove(name) // the next test uses the same name
	}
	return errors.Is(err, syscall.ENOSPC)
}

// fullestInodes counts those of the node's directory or of a store, whichever uses the most.
func (n *settings) fullestInodes() diskspace.Count {
	paths := []string{n.path}
	if n.cfg != nil {
		for _, s := range n.cfg.Stores {
			paths = append(paths, s.Path)
		}
	}
	return diskspace.Fullest(paths...)
}

// blameInodes adds the cause to the error of a full disk, if that is its inodes. It goes by the
// text, since libraries drop the errno.
func blameInodes(err error, count diskspace.Count) error {
	if err == nil || !count.Exhausted() || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
		return err
	}
	return fmt.Errorf("%w: %s, so it takes no new file. %s", err, count, howto.FreeInodes)
}
