// Package fsutil has helpers for local files: syncing a directory, lock files, derived names, and
// the side files of databases.
package fsutil

import "errors"

// Sync syncs and closes a directory. Pass it the results of the open.
func Sync(dir interface {
	Sync() error
	Close() error
}, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
