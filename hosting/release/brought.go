// This file lists the paths that releases have brought, so that the gateway can tell them from
// uploads. A path is listed before its release is installed, and never leaves the list.

package release

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/private"
)

// NoteBrought adds the files of a release to the store's list. If there is no list yet, it begins
// one from the earlier releases, given by their sums.
func (t *Tree) NoteBrought(next *manifest.Manifest, earlier []string) error {
	stored, err := manifest.ReadBrought(t.Store.Root)
	isFirst := errors.Is(err, fs.ErrNotExist) || errors.Is(err, manifest.ErrNoList)
	list := slices.Clone(stored)
	if isFirst {
		list, err = t.guessBrought(earlier)
	}
	if err != nil {
		return err
	}
	for _, e := range next.Entries {
		list.Add(e.Path)
	}
	list = list.Sorted()
	if !isFirst && len(list) == len(stored) {
		return nil
	}
	const part = manifest.BroughtFile + ".part"
	f, err := t.Store.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(list.Encode())
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return Durably(t.Store.Root, func() error { return t.Store.Rename(part, manifest.BroughtFile) })
}

// guessBrought counts all that is in the paths of --data, since manifests forget those. If a
// manifest is gone, it counts the whole directory.
func (t *Tree) guessBrought(sums []string) (list manifest.Brought, _ error) {
	doubtful := t.Roles.Data
	for _, sum := range slices.Compact(slices.Sorted(slices.Values(sums))) {
		m, err := t.Store.Manifest(sum)
		if err != nil {
			doubtful = []string{"."}
			break
		}
		for _, e := range m.Entries {
			list.Add(e.Path)
		}
	}
	for _, top := range doubtful {
		err := fs.WalkDir(t.Dir.FS(), top, func(name string, e fs.DirEntry, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist), e == nil: // it is gone, or a symlink that leads out
				return nil
			case err == nil && e.IsDir() && !private.MayBeUpload(name+"/any.zip"):
				return fs.SkipDir
			}
			list.Add(name)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

// Hidden returns some of the files that a stored site hides, as private.Survey does.
func Hidden(ctx context.Context, s spec.Site, mount string) (names []string, whole bool) {
	if s.Root+s.PHP == "" {
		return nil, true
	}
	rule := s.Rule()
	if app := s.Release.App; app != "" {
		brought, unread := manifest.LoadBrought(filepath.Join(mount, spec.StoreDir(app)), s.Release.Files)
		public, outside := filepath.Rel(spec.AppDir(app), s.Root+s.PHP)
		if unread == nil && outside == nil {
			rule.IsNew = func(name string) bool { return brought.IsNew(filepath.Join(public, name)) }
		}
	}
	return private.SurveyDir(ctx, filepath.Join(mount, s.Root+s.PHP), rule)
}
