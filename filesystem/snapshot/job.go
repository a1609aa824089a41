package snapshot

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// purgeSlice is how long the job deletes before it checks for snapshots to create.
const purgeSlice = 5 * time.Second

// step does one piece of work, in this order of priority: finish a requested snapshot, begin a
// scheduled one, expire an old one, delete a removed one, or sweep.
func (k *Manager) step(ctx context.Context, p *worker.Pace) (more bool, err error) {
	if err := k.turn.Take(ctx); err != nil {
		return false, err
	}
	defer k.turn.Give()
	if err := k.dropUnfinished(ctx); err != nil {
		return false, err
	}
	home, all, err := k.all(ctx)
	if err != nil {
		return false, err
	}
	for n := range all {
		if strings.HasPrefix(all[n].name, makingPrefix) && (all[n].Name != "" || !k.beginning(all[n].name)) {
			return true, k.finish(ctx, p, home, &all[n])
		}
	}
	if begun, err := k.schedule(ctx, all); err != nil || begun {
		return begun, err
	}
	if expired, err := k.expire(ctx, home, all); err != nil || expired {
		return expired, err
	}
	for _, f := range all {
		if strings.HasPrefix(f.name, gonePrefix) && !k.Restoring() {
			if record.InView(f.ino) {
				_, err := k.o.Meta.Do(ctx, &meta.DropView{Volume: k.o.Volume, Base: uint64(f.ino - honeyant.RootIno)})
				if errors.Is(err, honeyant.Conflict) {
					continue // a file in it is open
				}
				return true, err
			}
			p.Progress("deleting "+f.Name, 0, 0)
			defer p.Progress("", 0, 0)
			slice, cancel := context.WithTimeout(ctx, purgeSlice)
			defer cancel()
			err := k.purge(slice, home, f.name)
			if slice.Err() != nil && ctx.Err() == nil {
				err = nil // the next step continues
			}
			return true, err
		}
	}
	return k.sweep(ctx)
}

// finish creates a snapshot that was requested. It discards an earlier leader's partial copy, whose
// files could be older than the rest.
func (k *Manager) finish(ctx context.Context, p *worker.Pace, home honeyant.Ino, f *found) error {
	// No record: begin failed halfway and never reported success, or it wrote the record after the
	// list was read.
	if f.Name == "" {
		_, err := meta.Do(ctx, k.o.Meta, &meta.GetXattr{Volume: k.o.Volume, Ino: f.ino, Name: recordAttr})
		if errors.Is(err, honeyant.NoAttr) {
			err = k.discard(ctx, home, f.name)
		}
		return err
	}
	err := k.make(ctx, p, home, f)
	if err == nil {
		k.settle(f, "")
		return nil
	}
	if ctx.Err() != nil || resigned(err) {
		return err // the next leader takes it over
	}
	err = fmt.Errorf("snapshot %s: %w", f.Name, err)
	k.settle(f, err.Error())
	if f.Schedule != "" { // make it due again
		err = errors.Join(err, k.began(ctx, f.Path, f.Schedule, time.Time{}))
	}
	return errors.Join(err, k.discard(ctx, home, f.name))
}

// resigned reports whether err means that this node may no longer lead.
func resigned(err error) bool {
	return errors.Is(err, honeyant.NotLeader) || errors.Is(err, honeyant.Unavailable)
}

// settle records the result of creating a snapshot. trouble is empty on success.
func (k *Manager) settle(f *found, trouble string) {
	if f.Schedule != "" {
		k.rest(f.Path, f.Schedule, trouble)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.making, f.Name)
	if trouble != "" && len(k.failed) < maxFailed {
		k.failed[f.Name] = trouble
	}
}

// make builds a snapshot under its hidden name, and then renames it.
func (k *Manager) make(ctx context.Context, p *worker.Pace, home honeyant.Ino, f *found) (err error) {
	defer worker.Catch(ctx, &err) // so that it is given up, and the next one is made
	top, s := f.ino, f.Snapshot
	begun := false
	if err := k.entries(ctx, top, func(meta.DirEntry) error { begun = true; return nil }); err != nil {
		return err
	}
	if begun {
		if err := k.discard(ctx, home, f.name); err != nil {
			return err
		}
		var err error
		if top, err = k.top(ctx, home, &s); err != nil {
			return err
		}
	}
	s.Began, s.Files, s.Bytes = k.o.Now(), 0, 0
	if err := k.makeView(ctx, p, home, f.name, s); !errors.Is(err, honeyant.Unsupported) {
		return err
	}
	if err := k.record(ctx, top, &s); err != nil {
		return err
	}
	at := k.track(s.Name)
	told := func(files, bytes uint64) {
		k.mu.Lock()
		defer k.mu.Unlock()
		at.files, at.bytes = at.files+files, at.bytes+bytes
		at.tell(p, s.Name)
	}
	if s.Mixed, err = k.fill(ctx, top, &s, told); err != nil {
		return err
	}
	p.Progress("", 0, 0)
	s.State, s.Ended, s.Files, s.Bytes, s.From = Ready, k.o.Now(), at.files, at.bytes, ""
	f.Mixed = s.Mixed
	if err := k.record(ctx, top, &s); err != nil {
		return err
	}
	_, err = meta.Do(ctx, k.o.Meta, &meta.Rename{Volume: k.o.Volume, OldParent: home, OldName: f.name, NewParent: home, NewName: s.Name, NoReplace: true})
	return err
}

// track returns where List finds the progress of a snapshot. k.mu guards it.
func (k *Manager) track(name string) *progress {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.making[name] = new(progress)
	return k.making[name]
}

// fill clones the snapshot's tree into top, including the directories on the path to it.
func (k *Manager) fill(ctx context.Context, top honeyant.Ino, s *Snapshot, told func(files, bytes uint64)) ([]string, error) {
	names := split(s.Path)
	if len(names) == 0 {
		if err := k.dress(ctx, honeyant.RootIno, top); err != nil {
			return nil, err
		}
		return k.clone(ctx, honeyant.RootIno, top, told)
	}
	src, dst := honeyant.RootIno, top
	for _, name := range names[:len(names)-1] {
		r, err := meta.Do(ctx, k.o.Meta, &meta.CloneEntries{Volume: k.o.Volume, Src: src, Dst: dst, Name: name})
		if err != nil {
			return nil, notThere(err, s.Path)
		}
		if len(r.Left) != 1 || r.Left[0].Type != honeyant.ModeDir {
			return nil, honeyant.E("", honeyant.NotExist, s.Path, nil)
		}
		if err := completeXattrs(ctx, &k.o, r.Left[0]); err != nil {
			return nil, err
		}
		src, dst = r.Left[0].Src, r.Left[0].Dst
	}
	one := meta.CloneEntries{Src: src, Dst: dst, Name: names[len(names)-1]}
	if s.From != "" {
		from, err := k.walk(ctx, path.Dir(s.From))
		if err != nil {
			return nil, err
		}
		one.Src, one.Name, one.As = from.Ino, path.Base(s.From), one.Name
	}
	_, mixed, err := k.cloneOne(ctx, one, told)
	return mixed, notThere(err, s.Path)
}

func notThere(err error, path string) error {
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale) {
		return honeyant.E("", honeyant.NotExist, path, errors.New("it is not there any more"))
	}
	return err
}

// dress copies the mode, owner, mtime and extended attributes of directory like to ino. It leaves
// out S3 settings.
func (k *Manager) dress(ctx context.Context, like, ino honeyant.Ino) error {
	r, err := meta.Do(ctx, k.o.Meta, &meta.GetAttr{Volume: k.o.Volume, Ino: like})
	if err != nil {
		return err
	}
	wanted := func(name string) bool { return name != recordAttr && !isS3Setting(name) }
	if err := copyXattrs(ctx, &k.o, like, ino, wanted); err != nil {
		return err
	}
	_, err = meta.Do(ctx, k.o.Meta, &meta.SetAttr{Volume: k.o.Volume, Ino: ino, Valid: meta.SetMode | meta.SetUID | meta.SetGID | meta.SetMtime,
		Mode: r.Attr.Mode & 0o7777, UID: r.Attr.UID, GID: r.Attr.GID, Mtime: r.Attr.Mtime})
	return err
}
