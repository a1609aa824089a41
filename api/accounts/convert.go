// This file migrates users of level 8 and below, who had all drives if their entry named none. It
// records the present drives in those entries, in a form that gateways of 0.8.0 obey too. Each user
// reaches the same files before and after each step.

package accounts

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/feature"
)

// grantedKey says that an entry without drives has none. Older releases would take it for damage.
const grantedKey = Prefix + ":granted"

// implyDrives is the only reader of the older meaning.
func (all *All) implyDrives() {
	for i, a := range all.Accounts {
		if a.namesNoDrive() {
			all.Accounts[i].Only = []string{wholeVolume.Path}
			all.Unconverted = append(all.Unconverted, a.Name)
		}
	}
}

func (a Account) namesNoDrive() bool { return len(a.Only) == 0 && !a.Removed && !IsGroup(a.Name) }

// Convert must run before a drive is added, at any level. After a failure, call it again.
func (s Store) Convert(ctx context.Context) error {
	done, err := s.Registry.Get(ctx, grantedKey)
	if err != nil || done.Version != 0 {
		return err
	}
	drives, err := s.servedDrives(ctx)
	if err != nil {
		return err
	}
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	for _, name := range all.Unconverted {
		err := s.change(ctx, name, func(a *Account, _ bool) error { return s.recordDrives(ctx, all, a, drives) })
		if err != nil {
			return err
		}
	}
	var state upgradeState
	err = upgradeStateMethod.Call(ctx, s.Registry.Call, upgradeRequest{}, &state)
	if err != nil || state.Level < feature.Conversion {
		return err
	}
	return s.Registry.Put(ctx, grantedKey, []byte("true"))
}

// servedDrives leaves out damaged definitions, which no gateway serves.
func (s Store) servedDrives(ctx context.Context) (dirs []string, _ error) {
	sites, err := registry.ListJSON[struct{ Dav, S3, SFTP string }](ctx, s.Registry, registry.Sites)
	if err != nil && !errors.Is(err, honeyant.Corrupt) {
		return nil, err
	}
	for _, site := range sites {
		dirs = append(dirs, site.Dav, site.S3, site.SFTP)
	}
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
	return slices.Compact(slices.Sorted(slices.Values(dirs))), nil
}

// recordDrives dates nothing, so the user keeps the past too.
func (s Store) recordDrives(ctx context.Context, all All, a *Account, drives []string) error {
	if !a.namesNoDrive() { // another command was faster
		return nil
	}
	a.Only = []string{wholeVolume.Path}
	// A folder in no drive may lie in one whose path is a symlink, so then all drives stay.
	stray := slices.ContainsFunc(all.Reach(*a), func(f Folder) bool {
		return !slices.ContainsFunc(drives, func(dir string) bool { return Overlap(f.Path, dir) != "" })
	})
	a.setDrives(slices.DeleteFunc(slices.Clone(drives), func(dir string) bool { return !stray && !all.Reaches(*a, dir) }))

	// The dashboard gave the whole volume as a folder, which would hold later drives too.
	if !slices.Contains(a.Folders, wholeVolume) {
		return nil
	}
	a.Folders = slices.DeleteFunc(a.Folders, func(f Folder) bool { return f == wholeVolume || slices.Contains(drives, f.Path) })
	for _, dir := range drives {
		if ValidFolder(a.Name, dir) != nil {
			dir = wholeVolume.Path
		}
		if !slices.Contains(a.Folders, Folder{Path: dir}) {
			a.Folders = append(a.Folders, Folder{Path: dir})
		}
	}
	return s.keepLimits(ctx)
}
