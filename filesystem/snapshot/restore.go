package snapshot

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// Wanted is a restore request: what to restore, from which snapshot, and where to.
type Wanted struct {
	Path string `json:"path"` // from the volume's root
	// Name selects a snapshot. If none has that name, the newest one that began before Before is
	// used.
	Name   string    `json:"name,omitempty"`
	Before time.Time `json:"before,omitzero"`
	To     string    `json:"to,omitempty"` // destination; empty: Path, or beside it if it exists
	// Replace replaces an existing destination, after saving it in a snapshot.
	Replace bool `json:"replace,omitempty"`
	// Exact takes To for the new name even if it is a directory.
	Exact bool `json:"exact,omitempty"`
}

// Restored is the status of a restore.
type Restored struct {
	ID       string        `json:"id"`
	Done     bool          `json:"done"`
	Error    string        `json:"error,omitempty"`
	Kind     honeyant.Kind `json:"kind,omitempty"` // of the error
	Snapshot string        `json:"snapshot"`
	Began    time.Time     `json:"began"`            // of the snapshot
	Path     string        `json:"path"`             // the destination, from the volume's root
	Before   string        `json:"before,omitempty"` // the snapshot of what was replaced
	Files    uint64        `json:"files"`
	Bytes    uint64        `json:"bytes"`
	Mixed    []string      `json:"mixed,omitempty"`
	Notes    []string      `json:"notes,omitempty"` // what is not as in the snapshot
	// Missing counts the files that are not back whole. MissingFiles names the first.
	Missing      uint64        `json:"missing,omitempty"`
	MissingFiles []MissingFile `json:"missing_files,omitempty"`
}

// find chooses the snapshot to restore from. It also returns the wanted entry's attributes and its
// parent directory in that snapshot.
func (k *Manager) find(ctx context.Context, w *Wanted) (f found, what honeyant.Attr, parent honeyant.Ino, err error) {
	at := clean(w.Path)
	_, all, err := k.all(ctx)
	if err != nil {
		return f, what, 0, err
	}
	there, err := k.having(ctx, at, all)
	if err != nil {
		return f, what, 0, err
	}
	var have []string
	exact := slices.ContainsFunc(all, func(f found) bool { return f.name == w.Name && w.Name != "" })
	for _, v := range slices.Backward(there) { // the newest first
		if exact && v.Name == w.Name || !exact && v.Began.Before(w.Before) {
			above, err := k.walk(ctx, path.Dir(at), v.ino)
			return v.found, v.what, above.Ino, err
		}
		if len(have) < 20 {
			have = append(have, v.Name)
		}
	}
	why := "there is no snapshot that has it"
	switch {
	case len(have) > 0 && exact:
		why = fmt.Sprintf("it is not in snapshot %s; these have it: %s", w.Name, strings.Join(have, ", "))
	case len(have) > 0 && w.Before.IsZero():
		why = fmt.Sprintf("there is no snapshot %s; these have it: %s", w.Name, strings.Join(have, ", "))
	case len(have) > 0:
		why = fmt.Sprintf("there is no snapshot of it from before %s; these have it: %s", w.Before.Format("2006-01-02 15:04"), strings.Join(have, ", "))
	}
	return f, what, 0, honeyant.E("", honeyant.NotExist, at, errors.New(why))
}

// Restore starts a restore as a job in g; Restored reports its progress. It returns Conflict if
// another restore is running.
func (k *Manager) Restore(ctx context.Context, g *worker.Group, w Wanted) (Restored, error) {
	f, what, above, err := k.find(ctx, &w)
	if err != nil {
		return Restored{}, err
	}
	to, err := k.target(ctx, &w, &f)
	if err == nil {
		err = checkOwners(ctx, &k.o, to)
	}
	if err != nil {
		return Restored{}, err
	}
	r := Restored{ID: k.o.Now().Format(time.RFC3339Nano) + "-" + rand.Text()[:8], Snapshot: f.Name, Began: f.Began, Path: to}
	k.mu.Lock()
	busy := k.restore.ID != "" && !k.restore.Done
	if !busy {
		if k.restore.ID != "" {
			k.earlier = append(k.earlier[max(0, len(k.earlier)+1-maxEarlier):], k.restore)
		}
		k.restore = r
	}
	k.mu.Unlock()
	if busy {
		return r, honeyant.E("", honeyant.Conflict, clean(w.Path), errors.New("another restore is under way; wait for its end"))
	}
	if err := k.stillThere(ctx, &f); err != nil { // from now on the job deletes no snapshot
		k.restored("", nil, err)
		return r, err
	}
	_ = g.Stop(restoreName) // the previous job is done, but may not have exited yet
	err = g.Start(context.WithoutCancel(ctx), worker.Job{Name: restoreName, Once: true, Run: func(ctx context.Context, p *worker.Pace) (bool, error) {
		k.restored(k.bring(ctx, p, &bringing{found: f, what: what, above: above, from: clean(w.Path), to: to, moved: w.To != "", replace: w.Replace}))
		return false, nil // no retry: Restored reports the error, and a person decides
	}})
	if err != nil {
		k.restored("", nil, err)
	}
	return r, err
}

// stillThere returns an error if the snapshot was removed meanwhile.
func (k *Manager) stillThere(ctx context.Context, f *found) error {
	home, err := k.home(ctx, false)
	if err != nil {
		return err
	}
	a, err := k.lookup(ctx, home, f.Name)
	if err == nil && a.Ino != f.ino {
		err = honeyant.E("", honeyant.NotExist, f.Name, nil)
	}
	return err
}

// Restoring reports whether a restore is running. The job deletes no snapshot meanwhile, because
// the restore may be reading one that was removed.
func (k *Manager) Restoring() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.restore.ID != "" && !k.restore.Done
}

// maxEarlier bounds the finished restores that a leader remembers. Their callers ask several times
// a second.
const maxEarlier = 256

// restoreName is the name of the job.
const restoreName = "restore"

// restored records the result of the current restore.
func (k *Manager) restored(before string, mixed []string, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.restore.Done, k.restore.Before, k.restore.Mixed = true, before, mixed
	if err != nil {
		k.restore.Error, k.restore.Kind = honeyant.Plain(err), honeyant.KindOf(err)
	}
}

// Restored returns the status of the restore with that ID, or NotExist if this leader does not know
// it.
func (k *Manager) Restored(id string) (Restored, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.restore.ID == id {
		return k.restore, nil
	}
	if n := slices.IndexFunc(k.earlier, func(r Restored) bool { return r.ID == id }); n >= 0 {
		return k.earlier[n], nil
	}
	return Restored{}, honeyant.E("", honeyant.NotExist, "", errors.New("the leader of the colony has changed before it was done; run the command again"))
}

// target returns the destination path. It never chooses an existing path unless w.Replace is set.
func (k *Manager) target(ctx context.Context, w *Wanted, f *found) (string, error) {
	at, to := clean(w.Path), clean(w.Path)
	if w.To != "" {
		to = clean(w.To)
		if a, err := k.walk(ctx, to); err == nil && a.IsDir() && at != "/" && !w.Replace && !w.Exact {
			to = path.Join(to, path.Base(at)) // as cp does
		}
	}
	_, err := k.walk(ctx, to)
	switch {
	case errors.Is(err, honeyant.NotExist):
		return to, nil
	case err != nil:
		return "", err
	case to == "/" && w.Replace:
		return "", errWholeVolume(at, f.Name)
	case w.Replace: // the snapshot of what is replaced has the path in Path and in From
		return to, checkRecordable(to, 2)
	case w.To != "":
		return "", honeyant.E("", honeyant.Exist, to, errors.New("it is there already; say another place, or --yes to replace it"))
	}
	beside := fsutil.NameWithSuffix(to, "@"+f.Name)
	if to == "/" {
		beside = "/restored-" + f.Name
	}
	if _, err := k.walk(ctx, beside); !errors.Is(err, honeyant.NotExist) {
		if err == nil {
			err = honeyant.E("", honeyant.Exist, beside, errors.New("it is there already from an earlier restore; delete it first, or say another place with --to"))
		}
		return "", err
	}
	return beside, nil
}

// bringing describes a restore: the snapshot's top directory, the entry to restore with its parent
// and name, and the destination.
type bringing struct {
	found          found
	what           honeyant.Attr
	above          honeyant.Ino
	from, to       string
	moved, replace bool // moved: the caller has chosen the place
	settings       []dirSetting
	told           func(files, bytes uint64)
}

// bring clones the entry under a temporary name next to the destination, and moves it into place
// once it is complete.
func (k *Manager) bring(ctx context.Context, p *worker.Pace, b *bringing) (before string, mixed []string, err error) {
	defer worker.Catch(ctx, &err) // so that the command learns of it
	b.told = func(files, bytes uint64) {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.restore.Files, k.restore.Bytes = k.restore.Files+files, k.restore.Bytes+bytes
		p.Progress(fmt.Sprintf("%s: %d files and directories", b.to, k.restore.Files), 0, 0)
	}
	if b.settings, err = k.settingsOf(ctx, &b.found); err != nil {
		return "", nil, err
	}
	dir, err := k.parents(ctx, path.Dir(b.to), b)
	if err != nil {
		return "", nil, err
	}
	part := fsutil.Restoring + path.Base(b.to)
	if len(part) >= honeyant.MaxName {
		part = strings.ToValidUTF8(part[:honeyant.MaxName-4], "")
	}
	open, err := k.exposes(ctx, b)
	if err = cmp.Or(err, k.checkJournals(ctx, b), k.purge(ctx, dir, part)); err != nil { // an earlier leader may have left part
		return "", nil, err
	}
	if open != nil {
		mixed, err = k.cloneClosed(ctx, b, open, dir, part)
	} else {
		mixed, err = k.cloneTop(ctx, b, dir, part)
	}
	if err == nil {
		err = k.finishClone(ctx, b, dir, part)
	}
	if err == nil {
		err = checkData(ctx, k, b, dir, part)
	}
	if err == nil {
		before, err = k.place(ctx, p, dir, part, b.to, b.replace)
	}
	if err != nil && ctx.Err() == nil {
		err = errors.Join(err, k.purge(ctx, dir, part))
	}
	return before, mixed, err
}

// cloneTop clones what is wanted into a directory. A replacement may exceed quotas at first.
func (k *Manager) cloneTop(ctx context.Context, b *bringing, dir honeyant.Ino, name string) (mixed []string, err error) {
	if b.from != "/" {
		_, mixed, err = k.cloneOne(ctx, meta.CloneEntries{Src: b.above, Dst: dir, Name: path.Base(b.from), As: name, BeyondQuota: b.replace}, b.told)
		return mixed, err
	}
	made, err := meta.Do(ctx, k.o.Meta, &meta.Make{Volume: k.o.Volume, Parent: dir, Name: name, Mode: honeyant.ModeDir | 0o700, Exclusive: true})
	if err == nil {
		err = k.dress(ctx, b.what.Ino, made.Attr.Ino)
	}
	if err != nil {
		return nil, err
	}
	return k.clone(ctx, b.what.Ino, made.Attr.Ino, b.told)
}

// finishClone gives the clone its policies and quotas: the snapshot's, and over them those of
// the tree that it replaces. Of S3 settings it gets only those that both have.
func (k *Manager) finishClone(ctx context.Context, b *bringing, dir honeyant.Ino, part string) error {
	next, err := k.lookup(ctx, dir, part)
	var replaced honeyant.Ino
	if err == nil && b.replace {
		replaced, err = subdirectory(ctx, k, dir, path.Base(b.to))
	}
	if err == nil {
		err = revive(ctx, k, b, replaced, next.Ino)
	}
	if err == nil && next.IsDir() {
		err = keepWalls(ctx, k, b, next.Ino)
	}
	if err == nil && next.IsDir() {
		err = keepS3Settings(ctx, k, b.to, replaced, next.Ino)
	}
	if err != nil || !b.replace {
		return err
	}
	old, err := k.lookup(ctx, dir, path.Base(b.to))
	if err = ignoreGone(err); err == nil && old.IsDir() && next.IsDir() {
		err = k.inherit(ctx, b.to, dir, old.Ino, next.Ino)
	}
	return cmp.Or(err, k.checkQuotas(ctx, dir, old))
}

// place renames the restored entry part to its final name. If it replaces something, that is saved
// in a snapshot and only then deleted. before is that snapshot's name.
func (k *Manager) place(ctx context.Context, p *worker.Pace, dir honeyant.Ino, part, to string, replace bool) (before string, err error) {
	name := path.Base(to)
	move := &meta.Rename{Volume: k.o.Volume, OldParent: dir, OldName: part, NewParent: dir, NewName: name, NoReplace: true}
	_, err = meta.Do(ctx, k.o.Meta, move)
	if !errors.Is(err, honeyant.Exist) || !replace {
		return "", err
	}
	// Leave the temporary name before the exchange. If the restore is interrupted, the old tree
	// must have a descriptive name, not one that may be deleted unseen.
	stamp, err := k.freeStamp(ctx, to)
	if err != nil {
		return "", err
	}
	old := fsutil.NameWithSuffix(name, fsutil.Replaced+stamp)
	move.NewName = old
	if _, err := meta.Do(ctx, k.o.Meta, move); err != nil {
		return "", err
	}
	swap := &meta.Rename{Volume: k.o.Volume, OldParent: dir, OldName: old, NewParent: dir, NewName: name, Exchange: true}
	if _, err := meta.Do(ctx, k.o.Meta, swap); err != nil {
		return "", err
	}
	before = defaultName(to, "before-restore-"+stamp)
	if err := k.keep(ctx, p, Snapshot{Name: before, Path: to, From: path.Join(path.Dir(to), old)}); err != nil {
		return "", honeyant.E("", honeyant.KindOf(err), to, fmt.Errorf("it is restored, and what was there before is now %s, of which no whole snapshot could be made: %w", old, err))
	}
	// It is saved now. If the purge is interrupted, this name marks the rest as disposable.
	move.OldName, move.NewName = old, part
	if _, err := meta.Do(ctx, k.o.Meta, move); err != nil {
		return before, err
	}
	return before, k.purge(ctx, dir, part)
}

// freeStamp returns the time for the snapshot of a replaced path. It adds a number if a restore in
// the same second has taken that name.
func (k *Manager) freeStamp(ctx context.Context, to string) (string, error) {
	_, all, err := k.all(ctx)
	now := k.o.Now().Format("2006-01-02-150405")
	stamp := now
	taken := func(f found) bool { return f.Name == defaultName(to, "before-restore-"+stamp) }
	for n := 2; slices.ContainsFunc(all, taken); n++ {
		stamp = fmt.Sprint(now, "-", n)
	}
	return stamp, err
}

// keep creates a snapshot and waits for it. It fails if any file changed too fast to be captured.
func (k *Manager) keep(ctx context.Context, p *worker.Pace, s Snapshot) error {
	if err := k.turn.Take(ctx); err != nil {
		return err
	}
	defer k.turn.Give()
	if _, err := k.begin(ctx, s); err != nil {
		return err
	}
	home, all, err := k.all(ctx)
	if err != nil {
		return err
	}
	n := slices.IndexFunc(all, func(f found) bool { return f.name == makingPrefix+s.Name })
	if n < 0 {
		return honeyant.E("", honeyant.NotExist, s.Name, errors.New("it was removed"))
	}
	if err := k.finish(ctx, p, home, &all[n]); err != nil || len(all[n].Mixed) == 0 {
		return err
	}
	return honeyant.E("", honeyant.Conflict, s.Name, fmt.Errorf("these files are being written: %s", strings.Join(all[n].Mixed, ", ")))
}

// parents returns the directory at a path. It creates missing ones, with the attributes that they
// have in the snapshot.
func (k *Manager) parents(ctx context.Context, at string, b *bringing) (honeyant.Ino, error) {
	a, err := k.walk(ctx, at)
	if err == nil && (!a.IsDir() || a.Ino.InSnapshot() || meta.ShowsBucket(a.Ino)) {
		err = honeyant.E("", honeyant.NotDir, at, errors.New("nothing can be restored there"))
	}
	if !errors.Is(err, honeyant.NotExist) {
		return a.Ino, err
	}
	above, err := k.parents(ctx, path.Dir(at), b)
	if err != nil {
		return 0, err
	}
	was, err := k.walk(ctx, at, b.found.ino)
	known := err == nil && was.IsDir()
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return 0, err
	}
	mode := honeyant.ModeDir | 0o755
	if known {
		mode = honeyant.ModeDir | 0o700 // private until its owner is set
	}
	r, err := meta.Do(ctx, k.o.Meta, &meta.Make{Volume: k.o.Volume, Parent: above, Name: path.Base(at), Mode: mode, Exclusive: true})
	if err == nil && known {
		err = cmp.Or(k.dress(ctx, was.Ino, r.Attr.Ino), k.apply(ctx, b.settings, at, r.Attr.Ino))
	}
	if err != nil {
		return 0, err
	}
	return r.Attr.Ino, nil
}
