package pebblekv

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
)

// Pace is told the size of each file that was verified. It may sleep; its error ends the work.
type Pace func(bytes int64) error

// Verify reads all tables past Pebble's cache and compares their checksums. Corrupt: one is
// damaged or missing. That does not make the database fail.
func (d *DB) Verify(pace Pace) error {
	names, err := d.tables()
	if err != nil {
		return err
	}
	for _, name := range names {
		size, err := verifyTable(d.disk, d.disk.PathJoin(d.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			now, closed := d.tables()
			if closed != nil {
				return closed
			}
			if !slices.Contains(now, name) {
				continue // compacted meanwhile
			}
		}
		if err == nil {
			err = pace(size)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tables lists the files that hold the data now.
func (d *DB) tables() ([]string, error) {
	var levels [][]pebble.SSTableInfo
	if err := d.guarded("pebblekv.Verify", func() (err error) {
		levels, err = d.db.SSTables()
		return err
	}); err != nil {
		return nil, err
	}
	var names []string
	for _, table := range slices.Concat(levels...) {
		names = append(names, table.BackingSSTNum.String()+".sst")
	}
	return names, nil
}

// VerifyCheckpoint is Verify for a checkpoint that is not open. It changes nothing in dir.
func VerifyCheckpoint(disk vfs.FS, dir string, pace Pace) error {
	names, err := disk.List(dir)
	if err != nil {
		return unreadable(dir, err)
	}
	for _, name := range names {
		var size int64
		switch path := disk.PathJoin(dir, name); {
		case strings.HasSuffix(name, ".sst"):
			size, err = verifyTable(disk, path)
		case strings.HasPrefix(name, "MANIFEST-"):
			err = verifyRecords(disk, path)
		}
		if err == nil {
			err = pace(size)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func verifyTable(disk vfs.FS, path string) (size int64, err error) {
	f, err := disk.Open(path)
	if err != nil {
		return 0, unreadable(path, err)
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return 0, unreadable(path, errors.Join(err, f.Close()))
	}
	var o pebble.Options
	o.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, o.MakeReaderOptions())
	if err != nil {
		return 0, unreadable(path, errors.Join(err, readable.Close()))
	}
	size = readable.Size()
	return size, unreadable(path, errors.Join(r.ValidateBlockChecksums(), r.Close()))
}

// verifyRecords reads a manifest that nobody writes any more.
func verifyRecords(disk vfs.FS, path string) error {
	f, err := disk.Open(path)
	if err != nil {
		return unreadable(path, err)
	}
	defer f.Close()
	records := record.NewReader(f, 0)
	for {
		r, err := records.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		if err != nil {
			return unreadable(path, err)
		}
	}
}

// unreadable gives an error of reading its kind. Pebble marks only some damage as such: not a
// missing file, nor a garbled list of options. So all counts that is no refusal by the system.
func unreadable(path string, err error) error {
	if err == nil {
		return nil
	}
	kind := honeyant.Corrupt
	var errno syscall.Errno
	if errors.As(err, &errno) && !slices.Contains([]syscall.Errno{syscall.ENOENT, syscall.EIO, syscall.EBADMSG}, errno) {
		kind = kindOf(err)
	}
	return honeyant.E("pebblekv.Read", kind, path, err)
}
