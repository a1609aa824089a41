package trash

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Wanted says what to restore. Paths are from the root of the volume.
type Wanted struct {
	Path string `json:"path"`
	To   string `json:"to,omitempty"` // a new name; empty: Path, or beside it if that is taken
	// Since selects all that was deleted after a time, the oldest version of each path. If it is
	// zero, the latest run of deletions is restored, the newest version of each path.
	Since time.Time `json:"since,omitzero"`

	// A restore that takes several calls continues after this path, in the run that began then.
	After []byte    `json:"after,omitempty"`
	Run   time.Time `json:"run,omitzero"`
}

// Restored is the result of one call of Restore.
type Restored struct {
	Path    string  `json:"path"` // where it is now
	Files   uint64  `json:"files"`
	Bytes   uint64  `json:"bytes"`
	Skipped uint64  `json:"skipped"`        // still in the trash, mostly because the name is taken
	Next    *Wanted `json:"next,omitempty"` // the call that continues it
}

const (
	// runGap is the pause that separates two runs of deletions.
	runGap = 30 * time.Second
	// restoreSlice bounds one call of Restore.
	restoreSlice = 5 * time.Second
	// restoreAtOnce operations share the leader's commits.
	restoreAtOnce = 64
)

// item is what a restore remembers of an entry.
type item struct {
	id, size  uint64
	path      string
	at        int64 // Unix nanoseconds
	ino       honeyant.Ino
	uid       uint32
	dir, link bool
}

// restoring is one call of Restore.
type restoring struct {
	Bin
	w       Wanted
	items   []item                  // by path
	oldDirs map[string]item         // the newest deleted directory of each path, from any run
	links   map[honeyant.Ino][]item // further names of the files in items

	mu     sync.Mutex // guards what follows
	dirs   map[string]*target
	result Restored
}

// Restore moves a file, or the deleted contents of a directory, out of the trash. It never replaces
// anything. Each file moves atomically, so an interrupted restore can simply be repeated.
func (b Bin) Restore(ctx context.Context, w Wanted) (Restored, error) {
	w.Path = clean(w.Path)
	r := &restoring{Bin: b, w: w, oldDirs: map[string]item{}, links: map[honeyant.Ino][]item{}, dirs: map[string]*target{}}
	if err := b.settle(ctx, w.Path); err != nil {
		return Restored{}, err
	}
	if err := r.choose(); err != nil {
		return Restored{}, err
	}
	if w.After == nil {
		if err := r.chooseTarget(ctx); err != nil {
			return Restored{}, err
		}
	}
	r.w.To = clean(r.w.To)
	r.result.Path = r.w.To
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(restoreAtOnce)
	began := time.Now()
	for n, it := range r.items {
		if _, follows := r.links[it.ino]; it.path <= string(w.After) || it.link && follows {
			continue
		}
		group.Go(func() error { return r.restore(running, it) })
		if running.Err() != nil || time.Since(began) > restoreSlice && n < len(r.items)-1 {
			next := r.w
			next.After, r.result.Next = []byte(it.path), &next
			break
		}
	}
	err := group.Wait()
	return r.result, err
}

// choose selects one version of each path.
func (r *restoring) choose() error {
	var all []item
	err := r.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
		it := item{id, d.Size, d.Path, d.At.Std().UnixNano(), d.Ino, d.UID, d.IsDir(), d.Link}
		inside := within(d.Path, r.w.Path)
		if inside {
			all = append(all, it)
		}
		if it.dir && (inside || within(r.w.Path, d.Path)) {
			r.oldDirs[d.Path] = it
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b item) int { return cmp.Compare(a.at, b.at) })
	from := r.w.Since
	if from.IsZero() && len(all) > 0 {
		slices.Reverse(all)
		if r.w.Run.IsZero() {
			n := 0
			for n+1 < len(all) && all[n].at-all[n+1].at < int64(runGap) {
				n++
			}
			r.w.Run = time.Unix(0, all[n].at)
		}
		from = r.w.Run
	}
	all = slices.DeleteFunc(all, func(it item) bool { return time.Unix(0, it.at).Before(from) })
	slices.SortStableFunc(all, func(a, b item) int { return cmp.Compare(a.path, b.path) })
	r.items = slices.CompactFunc(all, func(a, b item) bool { return a.path == b.path })
	names := map[honeyant.Ino][]item{}
	for _, it := range r.items {
		if it.link {
			names[it.ino] = append(names[it.ino], it)
		}
	}
	for _, it := range r.items {
		if it.dir {
			r.oldDirs[it.path] = it
		} else if !it.link && names[it.ino] != nil {
			r.links[it.ino] = names[it.ino]
		}
	}
	return err
}

// chooseTarget sets To. Only a directory is restored into something that exists.
func (r *restoring) chooseTarget(ctx context.Context) error {
	if len(r.items) == 0 {
		return honeyant.E("", honeyant.NotExist, r.w.Path, errors.New("the trash has nothing to restore there; see `honeyant trash ls` and `honeyant snapshot ls`"))
	}
	tree := r.items[0].dir || r.items[0].path != r.w.Path
	given, to := r.w.To != "", clean(cmp.Or(r.w.To, r.w.Path))
	a, taken, err := r.walk(ctx, to)
	switch {
	case !taken:
	case given && a.IsDir():
		to = path.Join(to, path.Base(r.w.Path)) // as cp does
		a, taken, err = r.walk(ctx, to)
	case !given && !(tree && a.IsDir()):
		to += "@trash"
		a, taken, err = r.walk(ctx, to)
	}
	if r.w.To = to; taken && !(tree && a.IsDir()) {
		return honeyant.E("", honeyant.Exist, to, errors.New("it already exists; choose another name with --to"))
	}
	return err
}

// restore restores an item with its other names.
func (r *restoring) restore(ctx context.Context, it item) error {
	ino := it.ino
	for _, it := range append([]item{it}, r.links[it.ino]...) {
		to := path.Join(r.w.To, strings.TrimPrefix(it.path, r.w.Path))
		parent, err := r.dir(ctx, path.Dir(to), it.uid)
		if err == nil && it.dir {
			_, err = r.dir(ctx, to, it.uid)
		} else if err == nil {
			ino, err = r.undelete(ctx, it, parent, path.Base(to), ino)
		}
		switch honeyant.KindOf(err) {
		case honeyant.Exist, honeyant.NotDir, honeyant.NotExist, honeyant.Stale, honeyant.CrossDevice:
			r.mu.Lock()
			r.result.Skipped++
			r.mu.Unlock()
		default:
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *restoring) undelete(ctx context.Context, it item, parent honeyant.Ino, name string, link honeyant.Ino) (honeyant.Ino, error) {
	e, err := meta.Do(ctx, r.Meta, &meta.Undelete{Volume: r.Volume, ID: it.id, Parent: parent, Name: name, Link: link})
	if err != nil {
		return link, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.result.Files++; !it.link {
		r.result.Bytes += it.size
	}
	return e.Attr.Ino, nil
}

// target is a directory that receives restored files.
type target struct {
	ready chan struct{}
	ino   honeyant.Ino
	err   error
}

// dir finds or makes a directory, once.
func (r *restoring) dir(ctx context.Context, at string, uid uint32) (honeyant.Ino, error) {
	if at == "/" {
		return honeyant.RootIno, nil
	}
	r.mu.Lock()
	d, begun := r.dirs[at]
	if !begun {
		d = &target{ready: make(chan struct{})}
		r.dirs[at] = d
	}
	r.mu.Unlock()
	if !begun {
		d.ino, d.err = r.makeDir(ctx, at, uid)
		close(d.ready)
	}
	<-d.ready
	return d.ino, d.err
}

// makeDir takes a missing directory from the trash, with its permissions. If it is not there, the
// new one is private to uid.
func (r *restoring) makeDir(ctx context.Context, at string, uid uint32) (honeyant.Ino, error) {
	parent, err := r.dir(ctx, path.Dir(at), uid)
	if err != nil {
		return 0, err
	}
	was := at
	if within(at, r.w.To) {
		was = path.Join(r.w.Path, strings.TrimPrefix(at, r.w.To))
	}
	old, known := r.oldDirs[was]
	e, err := meta.Do(ctx, r.Meta, &meta.Lookup{Volume: r.Volume, Parent: parent, Name: path.Base(at)})
	switch {
	case err == nil && e.Attr.Ino.InSnapshot():
		return 0, honeyant.E("", honeyant.ReadOnly, at, errors.New("nothing can be restored there"))
	case err == nil && known && e.Attr.UID != old.uid && old.at >= cmp.Or(r.w.Since, r.w.Run).UnixNano():
		return 0, honeyant.E("", honeyant.Conflict, at, errors.New("it now belongs to another user, who could read the restored files; choose another place with --to"))
	case errors.Is(err, honeyant.NotExist) && known:
		return r.undelete(ctx, old, parent, path.Base(at), 0)
	case errors.Is(err, honeyant.NotExist):
		e, err = meta.Do(ctx, r.Meta, &meta.Make{Volume: r.Volume, Parent: parent, Name: path.Base(at), Mode: honeyant.ModeDir | 0o700, UID: uid, Exclusive: true})
	}
	if err != nil {
		return 0, err
	}
	return e.Attr.Ino, nil
}
