// This file scans a directory into a manifest, without its history, secrets and tools' leftovers.
// It follows no symlink below the top, and names all data that it leaves out.

package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
)

const (
	// EnvFile is left out at the top, since it has secrets.
	EnvFile = ".env"
	// EnvFileHead tells a .env that Honeyant has made from one that an application has written.
	EnvFileHead = "# Honeyant keeps this file. The values are those of: honeyant app env\n"
)

// Leftovers are what editors, desktops and tools leave behind. No application needs them.
var Leftovers, _ = ParsePatterns(".", strings.Fields(`.DS_Store ._* Thumbs.db .*.sw[op] *~ .idea/ .vscode/ .hg/ .svn/
	__pycache__/ .pytest_cache/ .mypy_cache/ .ruff_cache/ .tox/ **/node_modules/.cache/ **/.next/cache/ /`+manifest.IgnoreFile)...)

// Unreadable lists the paths that Scan was not allowed to read. Its manifest has all others.
type Unreadable []string

func (u Unreadable) Error() string {
	return fmt.Sprintf("%s cannot be read; change its rights, or leave it out with --exclude", u[0])
}

// Scan lists a directory, without the leftovers and what the patterns match. It also returns the
// paths that it has left out.
func Scan(ctx context.Context, dir string, excluded ...string) (m *manifest.Manifest, left []string, _ error) {
	m = &manifest.Manifest{}
	patterns := slices.Concat(Leftovers, excluded)
	var unread Unreadable
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case name == ".":
			return err
		case isLeftOut(name, d) || patterns.Match(name, d.IsDir()):
			left = append(left, name)
			return skip(d)
		case !utf8.ValidString(name):
			return fmt.Errorf("the name %q is not UTF-8; rename it, or list it in %s", name, manifest.IgnoreFile)
		case errors.Is(err, fs.ErrPermission):
			unread = append(unread, name)
			return skip(d)
		case len(m.Entries) == manifest.MaxEntries:
			return manifest.ErrTooMany
		}
		m.Entries = append(m.Entries, manifest.Entry{Path: name})
		return cmp.Or(err, ctx.Err())
	})
	if err != nil {
		return m, left, err
	}
	denied, err := describeAll(ctx, dir, m.Entries)
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool { return denied[e.Path] })
	dropIndexes(m)
	unread = slices.Compact(slices.Sorted(slices.Values(append(unread, denied.Sorted()...))))
	if err == nil && unread != nil {
		err = unread
	}
	return m, left, err
}

// describeAll completes the entries on all processors. It returns those that it may not read.
func describeAll(ctx context.Context, dir string, entries []manifest.Entry) (denied spec.Paths, _ error) {
	denied = spec.Paths{}
	var noting sync.Mutex
	var taken atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() error {
			for i := taken.Add(1) - 1; i < int64(len(entries)); i = taken.Add(1) - 1 {
				err := cmp.Or(describe(dir, &entries[i]), ctx.Err())
				if errors.Is(err, fs.ErrPermission) {
					noting.Lock()
					denied[entries[i].Path] = true
					noting.Unlock()
				} else if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return denied, group.Wait()
}

func skip(d fs.DirEntry) error {
	if d.IsDir() {
		return fs.SkipDir
	}
	return nil
}

func isLeftOut(name string, d fs.DirEntry) bool {
	return isSpecial(d.Type()) || name == EnvFile || path.Base(name) == ".git" || slices.Contains(manifest.Reserved, name)
}

func isSpecial(mode fs.FileMode) bool { return mode.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 }

// dropIndexes drops the shared memory of SQLite's logs, which each reader changes and none needs.
func dropIndexes(m *manifest.Manifest) {
	indexes := spec.Paths{}
	for _, e := range m.Entries {
		if db, isLog := fsutil.DatabaseOf(e.Path, fsutil.WALSuffix); isLog {
			indexes[db+fsutil.IndexSuffix] = true
		}
	}
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool { return indexes[e.Path] && e.Sum != "" })
}

// describe completes an entry that has only its path.
func describe(dir string, e *manifest.Entry) error {
	full := filepath.Join(dir, e.Path)
	info, err := os.Lstat(full)
	if errors.Is(err, fs.ErrNotExist) || err == nil && isSpecial(info.Mode()) {
		return fmt.Errorf("%s has gone during the deploy; deploy again, or leave it out with --exclude", e.Path)
	}
	if err != nil {
		return err
	}
	switch info.Mode().Type() {
	case fs.ModeDir:
		e.Mode = info.Mode().Perm() | 0o700
		return nil
	case fs.ModeSymlink:
		e.Target, err = os.Readlink(full)
		if err == nil && !utf8.ValidString(e.Target) {
			err = fmt.Errorf("the target of the link %s is not UTF-8; rename it", e.Path)
		}
		e.Target = relativeTarget(dir, e.Path, e.Target)
		return err
	}
	f, err := os.Open(full)
	if err != nil {
		return err
	}
	defer f.Close()
	e.Mode = info.Mode().Perm() | 0o400
	e.Sum, e.Size, err = manifest.Digest(f)
	return err
}
