// Package fsutil has helpers for local files: syncing a directory, lock files, derived names, and
// the side files of databases.
package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"
)

// concurrentSyncs share their round trips. A new PostgreSQL has over a thousand files.
const concurrentSyncs = 32

// Sync syncs and closes a directory or a file. Pass it the results of the open.
func Sync(dir interface {
	Sync() error
	Close() error
}, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// SyncTree syncs each file and directory below top, since syncfs does not reach a FUSE daemon.
func SyncTree(top string) error {
	var syncs errgroup.Group
	syncs.SetLimit(concurrentSyncs)
	err := filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
		if err == nil && (e.IsDir() || e.Type().IsRegular()) {
			syncs.Go(func() error { return Sync(os.Open(path)) })
		}
		return err
	})
	return errors.Join(err, syncs.Wait())
}
