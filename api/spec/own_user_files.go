// This file closes the directory of a site, drive or service to other users, and finds out who owns
// its files. By default, no directory is taken from a user who has files in it.

package spec

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// webUsers are the accounts as which the distributions' own PHP-FPM runs.
var webUsers = map[uint32]string{33: "www-data", 48: "apache"}

// IsWebUser reports whether an ID is that of such an account.
func IsWebUser(id uint32) bool { return webUsers[id] != "" }

// WebUser returns the Site.PHPUser for a directory with that owner.
func WebUser(owner uint32) string {
	if IsWebUser(owner) {
		return webUsers[owner]
	}
	return webUsers[33]
}

// CheckPHPUser refuses any other name, such as that of a visitor who is to log in.
func CheckPHPUser(names ...string) error {
	if len(names) == 1 && slices.Contains([]string{"www-data", "apache"}, names[0]) {
		return nil
	}
	return errors.New("--user of a PHP site takes www-data or apache, the user of the machine's PHP-FPM. Visitors have --login")
}

// OwnerOf returns the ID of a file's owner.
func OwnerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }

// ForeignFile returns a path within dir whose owner is neither root nor familiar, or "". It follows
// no symlink, and leaves out Compose's volumes, whose owners never change.
func ForeignFile(ctx context.Context, dir string, familiar func(owner uint32) bool) (found string, owner uint32, err error) {
	err = filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case info.IsDir() && strings.HasSuffix(name, "/.service/volumes"):
			return fs.SkipDir
		case OwnerOf(info) != 0 && !familiar(OwnerOf(info)):
			found, owner = name, OwnerOf(info)
			return fs.SkipAll
		}
		return ctx.Err()
	})
	return found, owner, err
}
