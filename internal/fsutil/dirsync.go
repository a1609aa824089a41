// Package fsutil makes the names in a directory durable.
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
