// This file closes the directory of a site, a drive or a service to other users.

package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/honeyant/honeyant"
)

// linkedBit is meta.LinkedBit, which marks the inodes inside a linked bucket.
const linkedBit = 1 << 52

// Closed has the directories that a command has closed, as they were before.
type Closed map[string]fs.FileInfo

// Close leaves a directory to its owner alone, durably. It returns a sentence that ends with the
// reason, or "" if the directory was closed already.
//
// A directory whose mode can never change is no error. Nothing can be written to it through a site,
// so a site shows the machine's users nothing that they could not read before.
func (c Closed) Close(d *os.File, reason string) (said string, _ error) {
	info, err := d.Stat()
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return "", err
	}
	err = d.Chmod(info.Mode() &^ 0o077)
	if errors.Is(err, syscall.EROFS) && hasFixedMode(d, info) {
		return d.Name() + " is read-only, so other users can read it as before. To keep them out, close a directory above it, or serve a copy.", nil
	}
	if err == nil {
		c[d.Name()] = info
		err = d.Sync()
	}
	if err != nil {
		return "", fmt.Errorf("cannot close %s to other users: %w", d.Name(), err)
	}
	return d.Name() + " is closed to all but its owner" + reason + ".", nil
}

// hasFixedMode tells snapshots, linked buckets and read-only mounts from a directory that is
// read-only while another machine owns it.
func hasFixedMode(d *os.File, info fs.FileInfo) bool {
	const readOnlyMount = 1 // ST_RDONLY, and MNT_RDONLY on macOS
	var mount syscall.Statfs_t
	if syscall.Fstatfs(int(d.Fd()), &mount) == nil && mount.Flags&readOnlyMount != 0 {
		return true
	}
	ino := honeyant.Ino(info.Sys().(*syscall.Stat_t).Ino)
	return ino.InSnapshot() || ino&linkedBit != 0
}

// Reopen gives the directories their modes back after a refused addition, except those that isUsed
// names. In doubt a directory stays closed.
func (c Closed) Reopen(isUsed func(dir string) bool) {
	for dir, before := range c {
		d, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
		if err != nil {
			continue
		}
		if now, err := d.Stat(); err == nil && os.SameFile(now, before) && !isUsed(dir) {
			_ = d.Chmod(before.Mode())
		}
		_ = d.Close() // it was only opened
	}
}
