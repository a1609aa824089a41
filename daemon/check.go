package daemon

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta/fsck"
)

// Check copies the state aside (by hard links) and checks the copy, so that nothing waits. It takes
// about memory bytes. Conflict: a check is in progress. NoSpace: its temporary files do not fit.
func (d *database) Check(ctx context.Context, memory int64) ([]fsck.Fault, error) {
	if !d.checking.TryLock() {
		return nil, honeyant.E("node.check", honeyant.Conflict, "metadata", errors.New("another fsck is running; wait until it finishes"))
	}
	defer d.checking.Unlock()
	path := filepath.Join(d.dir, "db-check") // left over from a crash, OpenHome removes it
	if err := d.o.FS.RemoveAll(path); err != nil {
		return nil, honeyant.E("node.check", honeyant.Internal, path, err)
	}
	defer d.o.FS.RemoveAll(path)
	if err := d.State.Checkpoint(path); err != nil {
		return nil, err
	}
	o := d.o
	o.ReadOnly = true // after a failed write, Pebble would keep this path locked
	db, err := pebblekv.Open(path, o)
	if err != nil {
		return nil, err
	}
	made := 0
	faults, err := fsck.RunIn(ctx, db, int(memory), func() (fsck.Scratch, error) {
		made++
		name := filepath.Join(path, fmt.Sprint("sorting-", made))
		f, err := d.o.FS.Create(name, vfs.WriteCategoryUnspecified) // encrypted if the metadata are
		return &scratch{File: f, d: d, name: name}, err
	})
	return faults, errors.Join(err, db.Close())
}

// scratch is a temporary file beside the metadata. It leaves them the room that they need.
type scratch struct {
	vfs.File
	d    *database
	name string
}

// Write implements io.Writer.
func (s *scratch) Write(p []byte) (int, error) {
	if s.d.room != nil {
		if _, tight := s.d.room(); tight {
			return 0, honeyant.E("node.check", honeyant.NoSpace, s.d.dir, nil)
		}
	}
	return s.File.Write(p)
}

// Close implements io.Closer.
func (s *scratch) Close() error { return errors.Join(s.File.Close(), s.d.o.FS.Remove(s.name)) }
