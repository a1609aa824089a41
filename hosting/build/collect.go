// This file lists what a build has made. Root reads it, and the live application could still change
// it through a descriptor. So no path leads out of the workspace, and only the user's regular files
// are read.

package build

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// litter is what no release needs. Package managers leave the histories of what they clone.
var litter = append(slices.Clone(source.Leftovers), "**/.git")

// Collect returns the workspace's entries in the order of a manifest, without caches and
// special files. isWanted may leave further paths out, with all that is in them.
func (w *Workspace) Collect(ctx context.Context, isWanted func(name string) bool) (entries []manifest.Entry, _ error) {
	err := fs.WalkDir(w.files.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case isLitter(name, d) || !isWanted(name):
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		case !utf8.ValidString(name):
			return fmt.Errorf("the build has made %q, whose name is not UTF-8", name)
		case len(entries) == manifest.MaxEntries:
			return fmt.Errorf("the build has left more than %d files and directories; let it delete what the application does not need", manifest.MaxEntries)
		}
		e, err := w.describe(name, d)
		entries = append(entries, e)
		return errors.Join(err, ctx.Err())
	})
	return entries, err
}

func isLitter(name string, d fs.DirEntry) bool {
	isSpecial := d.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0
	return isSpecial || slices.Contains(manifest.Reserved, name) || litter.Match(name, d.IsDir())
}

// describe takes only the permissions of a mode, and so no setuid bit.
func (w *Workspace) describe(name string, d fs.DirEntry) (e manifest.Entry, err error) {
	e.Path = name
	if d.Type() == fs.ModeSymlink {
		e.Target, err = w.target(name)
		return e, err
	}
	if d.IsDir() {
		info, err := w.files.Lstat(name)
		if err == nil {
			e.Mode = info.Mode().Perm() | 0o700
		}
		return e, err
	}
	f, info, err := w.open(name)
	if err != nil {
		return e, err
	}
	defer f.Close()
	e.Mode = info.Mode().Perm() | 0o400
	e.Sum, e.Size, err = manifest.Digest(f)
	return e, err
}

// target makes a link into the application relative, as a deploy does.
func (w *Workspace) target(link string) (string, error) {
	target, err := w.files.Readlink(link)
	switch {
	case err != nil:
		return "", err
	case !utf8.ValidString(target):
		return "", fmt.Errorf("the build has made the link %s, whose target is not UTF-8", link)
	case strings.HasPrefix(target, homeDir+"/"):
		return "", fmt.Errorf("the build has linked %s to a file in its $HOME, which is no part of the release; install that file into the application's directory", link)
	}
	if inside, err := filepath.Rel(w.appDir(), target); err == nil && filepath.IsLocal(inside) {
		return filepath.Rel(path.Dir(link), inside)
	}
	return target, nil
}

// Open returns a file that Collect has listed. The caller checks its sum.
func (w *Workspace) Open(name string) (*os.File, error) {
	f, _, err := w.open(name)
	return f, err
}

func (w *Workspace) open(name string) (*os.File, fs.FileInfo, error) {
	f, err := w.files.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil && (!info.Mode().IsRegular() || spec.OwnerOf(info) != w.app.UID) {
		err = fmt.Errorf("%s is no regular file of the application's user", name)
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, info, nil
}
