// This file decides whether a static site's directory should be closed to local users, because it
// has files that visitors do not get. It changes nothing, and in doubt it answers no.

package spec

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/htaccess"
	"github.com/honeyant/honeyant/internal/private"
)

// folderSearchDeadline bounds the search for other users' files.
const folderSearchDeadline = 30 * time.Second

// Withholds reports whether the local directory of a static site has files that a stranger does
// not get.
func (s Site) Withholds(ctx context.Context, dir string) bool {
	entries, _ := os.ReadDir(dir) // then nothing is known of it
	isUnlisted := func(e os.DirEntry) bool { return e.Name() == ".git" || strings.HasPrefix(e.Name(), ".env") }
	if len(s.Login) > 0 || slices.ContainsFunc(entries, isUnlisted) {
		return true
	}
	hidden, _ := private.SurveyDir(ctx, dir, s.Rule())
	return len(hidden) > 0 || len(htaccess.Denying(ctx, dir)) > 0
}

// IsOpenButUnshared reports whether other users can enter a directory, although they cannot write
// there and have no file in it. isOwner judges the directory's own user.
func IsOpenButUnshared(ctx context.Context, dir string, isOwner func(uint32) bool) bool {
	const othersWrite = 0o022
	info, err := os.Lstat(filepath.Clean(dir))
	if err != nil || !info.IsDir() || info.Mode()&0o077 == 0 || info.Mode()&othersWrite != 0 || !isOwner(OwnerOf(info)) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, folderSearchDeadline)
	defer cancel()
	foreign, _, err := ForeignFile(ctx, dir, isOwner)
	return err == nil && foreign == ""
}

// IsThisUser reports whether an ID is that of this process.
func IsThisUser(id uint32) bool { return int(id) == os.Geteuid() }
