// This file recovers a pruned release's files from a snapshot. Only their content decides whether
// they belong to the release.

package release

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// SnapshotDir is an application's directory in a snapshot.
type SnapshotDir struct {
	Dir   *os.Root
	store Store // its Root is nil if the snapshot has only the directory
}

// OpenPast takes the directory in which a snapshot has the colony's root.
func OpenPast(top, app string) (*SnapshotDir, error) {
	dir, err := openBelow(top, spec.AppDir(app))
	if err != nil {
		return nil, err
	}
	store, err := openBelow(top, spec.StoreDir(app))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(err, dir.Close())
	}
	return &SnapshotDir{dir, storeAt(store)}, nil
}

// Close closes its directories.
func (p *SnapshotDir) Close() {
	_ = p.Dir.Close() // both were only read
	if p.store.Root != nil {
		_ = p.store.Close()
	}
}

// HasStored reports whether the snapshot's store has a manifest, so that a deploy has made it.
func (p *SnapshotDir) HasStored(sum string) bool {
	if p.store.Root == nil {
		return false
	}
	_, err := p.store.Manifest(sum)
	return err == nil
}

// Manifest returns that of the release which was installed whole, or nil. The application may have
// written it.
func (p *SnapshotDir) Manifest() (*manifest.Manifest, error) {
	sum, err := Installed(p.Dir)
	if err != nil {
		return nil, err
	}
	known, err := (&Tree{Dir: p.Dir}).readState()
	return known.releases[sum], err
}

// Revive copies the files of a manifest into a store, unless they are stored. It returns the paths
// of those that the application had changed or deleted, and that the snapshot has nowhere else.
func (p *SnapshotDir) Revive(ctx context.Context, m *manifest.Manifest, into Store, stored map[string]bool) (missing []string, _ error) {
	for _, e := range m.Entries {
		if e.Sum == "" || stored[e.Sum] {
			continue
		}
		found, err := copyIfSame(p.Dir, e.Path, e, into)
		if !found && err == nil && p.store.Root != nil {
			found, err = p.copyStored(e, into)
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		stored[e.Sum] = found
		if !found {
			missing = append(missing, e.Path)
		}
	}
	return missing, nil
}

func (p *SnapshotDir) copyStored(e entry, into Store) (same bool, _ error) {
	if same, err := copyIfSame(p.store.Root, e.Sum, e, into); same || err != nil {
		return same, err
	}
	content, err := p.store.contents.OpenPacked(e.Sum)
	if err != nil { // then it counts as missing
		return false, nil
	}
	return true, into.Put(e, content)
}

func copyIfSame(dir *os.Root, name string, e entry, into Store) (same bool, _ error) {
	found, _ := describe(dir, name, func(size int64) bool { return size == e.Size }) // then it counts as missing
	if found == nil || found.Sum != e.Sum {
		return false, nil
	}
	f, err := openRegular(dir, name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return true, into.Put(e, f)
}
