// This file disposes of the directories that an exchange has replaced.
//
// A job may write to such a directory just before the exchange, or later through a descriptor. So
// nothing in it is deleted unseen, and what the notes do not explain returns to the application.

package release

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/private"
)

// clearStaging frees the name of the staging directory. It leaves replaced directories to the next
// Prepare, since visitors would wait for their deletion.
func (t *Tree) clearStaging(ctx context.Context) error {
	staging, n, err := t.openNoted(stagingDir)
	if err != nil {
		return err
	}
	if n == nil {
		return t.Dir.RemoveAll(stagingDir)
	}
	defer staging.Close()
	if len(n.Dirs) > 0 {
		_, _ = t.rescue(ctx, staging, n) // else the sweep does, and the site need not wait for that
		if err := ctx.Err(); err != nil || t.retire() == nil {
			return err
		}
	}
	return t.sweep(ctx, stagingDir)
}

// retire moves the staging directory to where Prepare deletes it.
func (t *Tree) retire() error {
	if err := t.nextStep(); err != nil {
		return err
	}
	_ = t.Dir.Mkdir(nextDir, 0o700) // it may exist
	next, err := t.openClosed(nextDir)
	if err != nil {
		return err
	}
	defer next.Close()
	return rename(t.Dir, stagingDir, next, rand.Text(), unix.RENAME_NOREPLACE)
}

// sweep deletes a directory that has been staged in. Its notes go last.
func (t *Tree) sweep(ctx context.Context, name string) error {
	staging, n, err := t.openNoted(name)
	if n != nil {
		err = (&replaced{Tree: t, staging: staging, notes: n, deletes: true}).comb(ctx)
		_ = staging.Close() // it was only opened
	}
	if err != nil {
		return err
	}
	return t.Dir.RemoveAll(name)
}

// rescue gives the application back what it has written to replaced directories, and returns the
// paths at which that lies now.
func (t *Tree) rescue(ctx context.Context, staging *os.Root, n *notes) ([]string, error) {
	r := &replaced{Tree: t, staging: staging, notes: n}
	err := r.comb(ctx)
	return r.rescued, err
}

// replaced has the old directories in a staging directory.
type replaced struct {
	*Tree
	staging *os.Root
	notes   *notes
	deletes bool // what the notes explain

	mu      sync.Mutex
	brought map[string]entry // by the release that has replaced them
	rescued []string
}

// isOld reports whether a directory is the one that the application had at a path.
func (r *replaced) isOld(name string, info fs.FileInfo) bool {
	was, noted := r.notes.Dirs[name]
	return noted && info.IsDir() && stampOf(info).Ino == was.Ino
}

// comb goes through the old directories. Their inodes tell them from staged ones, so it needs no
// record of how far an Install has come.
func (r *replaced) comb(ctx context.Context) error {
	tops := spec.Paths{}
	var dirs []string
	for _, name := range slices.Sorted(maps.Keys(r.notes.Dirs)) {
		if !tops.Covers(name) {
			info, err := r.staging.Lstat(r.notes.place(name))
			if err != nil && !isAbsent(err) {
				return err
			}
			if err != nil || !r.isOld(name, info) {
				continue
			}
			tops[name] = true
		}
		dirs = append(dirs, name)
	}
	for _, level := range slices.Backward(byDepth(dirs)) {
		if err := forEach(ctx, level, r.combDir); err != nil {
			return err
		}
	}
	if !r.deletes {
		return nil
	}
	return forEach(ctx, tops.Sorted(), func(name string) error { return r.staging.Remove(r.notes.place(name)) })
}

func (r *replaced) combDir(name string) error {
	dir, err := openDir(r.staging, r.notes.place(name))
	if err != nil { // it is gone, or its parent's turn finds what is in its place
		if info, unseen := r.staging.Lstat(r.notes.place(name)); isAbsent(unseen) || unseen == nil && !info.IsDir() {
			return nil
		}
		return err
	}
	defer dir.Close()
	listed, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer listed.Close()
	if info, err := listed.Stat(); err != nil || !r.isOld(name, info) {
		return err
	}
	names, err := listed.Readdirnames(0)
	door.Batch(listed, func() { // a deletion that a crash undoes is made again
		for i := 0; i < len(names) && err == nil; i++ {
			err = r.combEntry(dir, path.Join(name, names[i]))
		}
	})
	return err
}

func (r *replaced) combEntry(dir *os.Root, name string) error {
	if err := r.nextStep(); err != nil {
		return err
	}
	found, info, err := inspect(dir, path.Base(name))
	if found == nil || err != nil {
		return err
	}
	explained, err := r.explains(dir, name, found, info)
	switch {
	case err != nil:
		return err
	case !explained:
		return r.giveBack(dir, name, info.IsDir())
	case r.deletes:
		return dir.Remove(path.Base(name))
	}
	return nil
}

// explains reports whether an entry is as a release has brought it, or lives on under a hard link.
func (r *replaced) explains(dir *os.Root, name string, found *entry, info fs.FileInfo) (bool, error) {
	now := stampOf(info)
	was, noted := r.notes.Old[name]
	switch {
	case info.IsDir():
		return r.isOld(name, info), nil
	case !noted:
		return r.notes.Links[name] == now.Ino, nil
	case was.Stamp == now:
		return true, nil
	case info.Mode().IsRegular():
		if _, err := digest(dir, path.Base(name), found); err != nil {
			return false, err
		}
	}
	return was.matches(found), nil
}

// giveBack moves an entry to its path in the application. If the application has written there
// again, it goes to the private directory, where no visitor gets it under another name.
func (r *replaced) giveBack(dir *os.Root, name string, isDir bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	base := path.Base(name)
	flags := uint(unix.RENAME_NOREPLACE)
	if !isDir && r.isUntouched(name) {
		flags = 0
	}
	r.restoreDir(path.Dir(name))
	err := rename(dir, base, r.Dir, name, flags)
	if errors.Is(err, fs.ErrExist) || isAbsent(err) || isRefusal(err) {
		name = path.Join(private.Dir, "displaced-"+rand.Text(), base)
		_ = private.MakeDir(r.Dir) // the rename says what is wrong
		r.restoreDir(path.Dir(name))
		err = rename(dir, base, r.Dir, name, unix.RENAME_NOREPLACE)
	}
	if err == nil {
		r.rescued = append(r.rescued, name)
	}
	return err
}

// isUntouched reports whether a path has the very file or link that the release has brought.
func (r *replaced) isUntouched(name string) bool {
	if r.brought == nil {
		r.brought = map[string]entry{}
		if m, err := r.Store.Manifest(r.notes.Release); err == nil { // else nothing is replaced
			for _, e := range m.Entries {
				r.brought[e.Path] = e
			}
		}
	}
	want := r.brought[name]
	found, err := describe(r.Dir, name, func(size int64) bool { return size == want.Size })
	return err == nil && found != nil && !want.IsDir() && found.SameContent(want)
}

// restoreDir makes a directory and its parents for the application, if they are missing. A failure
// shows in the rename that follows.
func (r *replaced) restoreDir(name string) {
	if _, err := r.Dir.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	r.restoreDir(path.Dir(name))
	made := rand.Text()
	if r.within(r.staging).mkdir(made, 0o755) == nil { // in there, nobody can put another in its place
		_ = rename(r.staging, made, r.Dir, name, unix.RENAME_NOREPLACE)
	}
}
