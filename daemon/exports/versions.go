package exports

// Samba offers a snapshot as a previous version only if its name is a time, and ours have any
// name. So an SMB share that asks for versions has a local directory of such names, which are links
// to the snapshots. A link is made only if the share's path is a real directory in that snapshot:
// Samba would follow a symbolic link there out of the share. Each start renews the links.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	versionPrefix = "@GMT-"
	versionFormat = versionPrefix + "2006.01.02-15.04.05" // in UTC

	versionsPause    = 15 * time.Second // between looks at the snapshots
	versionsDeadline = 5 * time.Minute  // for one look
)

// versionsDir lies beside Samba's file, where all its users can read. It is "" unless the export
// asks for versions: they show files that were deleted or closed since.
func (e *entry) versionsDir() string {
	if e.Protocol != SMB || !e.PreviousVersions {
		return ""
	}
	return fmt.Sprintf("%s.versions/%d", e.SMBConfig, uint64(e.Root))
}

type snapshotDir struct {
	name string
	ino  honeyant.Ino // tells it from an earlier one of that name
}

// offered is what the links of a share were made from.
type offered struct {
	path      string
	snapshots []snapshotDir
}

// OfferSnapshots keeps the previous versions of the SMB shares up to date until ctx ends.
func (t *Table) OfferSnapshots(ctx context.Context) {
	done, said := map[string]offered{}, ""
	for {
		problem := ""
		err := t.linkVersions(ctx, done)
		if err != nil {
			problem = honeyant.Plain(err)
		}
		if problem != "" && problem != said && ctx.Err() == nil {
			t.o.Log.Warn("cannot offer the snapshots over SMB yet", "error", problem)
		}
		said = problem
		var again <-chan time.Time
		if len(done) > 0 || err != nil {
			again = time.After(versionsPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-t.changed:
		case <-again:
		}
	}
}

// linkVersions renews the links that differ from done, which it updates, by their directory.
func (t *Table) linkVersions(ctx context.Context, done map[string]offered) error {
	ctx, cancel := context.WithTimeout(ctx, versionsDeadline)
	defer cancel()
	shares := map[string]string{}
	t.mu.Lock()
	for _, e := range t.entries {
		if dir := e.versionsDir(); dir != "" {
			shares[dir] = e.Path
		}
	}
	t.mu.Unlock()
	var faults []error
	for dir := range done {
		if shares[dir] == "" {
			faults = append(faults, setLinks(dir, nil))
			delete(done, dir)
		}
	}
	if len(shares) == 0 {
		return errors.Join(faults...)
	}
	v, err := t.o.Volume(ctx)
	if err != nil {
		return err
	}
	snapshots, err := listSnapshots(ctx, v)
	if err != nil {
		return err
	}
	for dir, path := range shares {
		if done[dir].path == path && slices.Equal(done[dir].snapshots, snapshots) {
			continue
		}
		done[dir] = offered{} // so that it is removed with its share, also after a failure
		links, err := t.versionsOf(ctx, v, path, snapshots)
		if err == nil {
			err = setLinks(dir, links)
		}
		if err == nil {
			done[dir] = offered{path, snapshots}
		}
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// listSnapshots returns the complete ones.
func listSnapshots(ctx context.Context, v *vfs.Volume) (all []snapshotDir, _ error) {
	home, err := findDir(ctx, v, honeyant.SnapshotDir)
	if missing(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	dir, err := v.OpenDir(ctx, home)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	err = dir.Read(ctx, 0, false, func(e meta.DirEntry) bool {
		if !strings.HasPrefix(e.Name, ".") {
			all = append(all, snapshotDir{e.Name, e.Ino})
		}
		return true
	})
	return all, err
}

// versionsOf returns the targets of a share's links by their names. Samba adds the path from the
// mount to the share itself.
func (t *Table) versionsOf(ctx context.Context, v *vfs.Volume, path string, snapshots []snapshotDir) (map[string]string, error) {
	rel, err := t.o.Locate(path)
	if err != nil {
		return nil, err
	}
	mount := strings.TrimSuffix(path, rel)
	links := map[string]string{}
	for _, s := range snapshots {
		top := filepath.Join(honeyant.SnapshotDir, s.name)
		_, err := findDir(ctx, v, top+"/"+rel)
		if missing(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		note, err := readNote(ctx, v, s)
		if errors.Is(err, honeyant.NoAttr) || errors.Is(err, honeyant.Stale) { // it is being deleted
			continue
		}
		if err != nil {
			return nil, err
		}
		if note.Schedule == "nightly" { // only root can enter it
			continue
		}
		at := note.Began.UTC()
		for links[at.Format(versionFormat)] != "" { // schedules begin in the same second
			at = at.Add(time.Second)
		}
		links[at.Format(versionFormat)] = filepath.Join(mount, top)
	}
	return links, nil
}

// snapshotNote is the part of record.XattrSnapshot that matters here.
type snapshotNote struct {
	Began    time.Time
	Schedule string
}

func readNote(ctx context.Context, v *vfs.Volume, s snapshotDir) (note snapshotNote, _ error) {
	text, err := v.GetXattr(ctx, s.ino, record.XattrSnapshot)
	if err == nil {
		err = json.Unmarshal(text, &note)
	}
	if err != nil {
		return note, fmt.Errorf("the snapshot %q: %w", s.name, err)
	}
	return note, nil
}

// setLinks gives dir exactly these links. It removes nothing but links with such names, and the
// directories that this leaves empty.
func setLinks(dir string, links map[string]string) error {
	there, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var faults []error
	for _, e := range there {
		link := filepath.Join(dir, e.Name())
		target, err := os.Readlink(link)
		if err == nil && strings.HasPrefix(e.Name(), versionPrefix) && target != links[e.Name()] {
			faults = append(faults, os.Remove(link))
		}
	}
	if links == nil { // the share is gone
		_ = os.Remove(dir) // both fail if something is left
		_ = os.Remove(filepath.Dir(dir))
		return errors.Join(faults...)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, target := range links {
		err := os.Symlink(target, filepath.Join(dir, name))
		if !errors.Is(err, fs.ErrExist) {
			faults = append(faults, err)
		}
	}
	return errors.Join(faults...)
}
