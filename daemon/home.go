package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// Marker files in the node's directory.
const (
	promotedFile   = "promoted"   // promote was run: raise the incarnation before serving
	supersededFile = "superseded" // another was promoted: put the metadata aside before starting
	damagedFile    = "damaged"    // repair the metadata before starting
)

// nodeDir is the node's directory, with the markers that steer the next start.
type nodeDir struct {
	path string // the node's directory
	dir  config.Layout
	fs   vfs.FS
	log  *slog.Logger
}

func (h *nodeDir) marker(name string) string { return filepath.Join(h.path, name) }

// unmark durably removes a marker, if it is there.
func (h *nodeDir) unmark(name string) error {
	if err := os.Remove(h.marker(name)); errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return honeyant.E("node.Open", honeyant.Internal, name, err)
	}
	return fsutil.Sync(vfs.Default.OpenDir(h.path))
}

// moveAside durably renames directories of the metadata. Give the log first: it must never be there
// without a state that fits it. Nothing deletes them but the operator.
func (h *nodeDir) moveAside(why string, dirs ...string) error {
	suffix := asideSuffix(why)
	for _, dir := range dirs {
		if err := h.fs.Rename(dir, dir+suffix); errors.Is(err, os.ErrNotExist) {
			continue
		} else if err != nil {
			return honeyant.E("node.Open", honeyant.Internal, dir, err)
		}
		h.log.Warn("moved metadata aside; delete it once honeyant fsck finds all well", "to", dir+suffix)
	}
	if err := fsutil.Sync(h.fs.OpenDir(h.path)); err != nil {
		return honeyant.E("node.Open", honeyant.Internal, h.path, err)
	}
	return nil
}

// setAside moves superseded metadata out of the way (rule 4). The stores stay: chunk IDs and
// generations prevent mix-ups.
func (h *nodeDir) setAside() error {
	if _, err := os.Stat(h.marker(supersededFile)); err != nil {
		return nil
	}
	h.log.Warn("another node was promoted; this node's metadata is superseded")
	// This also cancels an unfinished promotion of this node.
	if err := errors.Join(h.unmark(promotedFile), h.unmark(damagedFile)); err != nil {
		return err
	}
	if err := h.moveAside(".superseded-", h.dir.Raft(), h.dir.Meta()); err != nil {
		return err
	}
	return h.unmark(supersededFile)
}

// asideTime is the layout of the time in the names of what was moved aside.
const asideTime = "20060102-150405.000"

func asideSuffix(why string) string { return why + time.Now().UTC().Format(asideTime) }
