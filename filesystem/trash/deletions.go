package trash

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// Deletion is a deleted file, or a deleted directory with all that went with it. The drive's page
// shows these.
type Deletion struct {
	ID      uint64    `json:"id,string"`
	Name    string    `json:"name"` // below the directory that was asked for
	Dir     bool      `json:"dir,omitempty"`
	Size    uint64    `json:"size"`
	Deleted time.Time `json:"deleted"`
	Expires time.Time `json:"expires"`

	entries []uint64
	partial bool // it has more entries, which Size lacks too
}

// Deletions lists the deletions below a directory, the newest first. If name is not empty, it lists
// only those of that name. It leaves out what was deleted from a folder before that was moved in.
func (b Bin) Deletions(ctx context.Context, dir, name string) ([]*Deletion, error) {
	dir = clean(dir)
	b.confined = dir
	top := path.Join(dir, clean(name))
	if err := b.settle(ctx, top); err != nil {
		return nil, err
	}
	if b.Listing != nil {
		if err := b.Listing.Take(ctx); err != nil {
			return nil, err
		}
		defer b.Listing.Give()
	}
	f, err := b.find(ctx, top, below(top))
	if err != nil {
		return nil, err
	}
	all, partial := f.gather(ctx, dir, top)
	type tree struct {
		*Deletion
		run
	}
	var list []*Deletion
	in := map[string]*tree{} // of the oldest entry so far of each path
	for _, it := range all {
		t := in[path.Dir(it.path)]
		if t != nil && (!t.Dir || !t.takes(&it) || in[it.path] == t) {
			t = nil
		}
		switch {
		case it.leftOver() && t != nil:
			t.entries = append(t.entries, it.id)
			continue
		case it.leftOver() || it.path == dir:
			continue
		case t == nil:
			t = &tree{Deletion: &Deletion{ID: it.id, Name: strings.TrimPrefix(it.path[len(dir):], "/"), Dir: it.dir(), Deleted: time.Unix(0, it.at), Expires: time.Unix(it.expires, 0), partial: partial && it.dir()}}
			if name == "" || it.path == top {
				list = append(list, t.Deletion)
			}
		}
		if t.Dir {
			t.add(&it)
		}
		if in[it.path], t.entries = t, append(t.entries, it.id); it.file() && !it.link {
			t.Size += it.size
		}
	}
	return list, f.err
}

// maxGathered bounds the entries that Deletions holds.
var maxGathered = 100_000

// gather returns the entries at and below top, the newest first. If they are too many, it leaves
// out the contents of deleted directories below dir, and then the oldest entries.
func (f *finder) gather(ctx context.Context, dir, top string) (all []item, partial bool) {
	var live liveTree
	gone := map[string]bool{}
	for from := "/"; from != ""; {
		entries := f.tree(ctx, top, from)
		from = ""
		for it := range entries {
			if parent := asDir(path.Dir(it.path)); gone[parent] {
				from = end(parent)
				break
			}
			if partial && it.dir() && it.path != dir && live.typeAt(f.Bin, it.path, &f.err) == 0 {
				maps.DeleteFunc(gone, func(at string, _ bool) bool { return end(at) <= it.path })
				gone[asDir(it.path)] = true
			}
			if all = append(all, it); len(all) <= maxGathered {
				continue
			}
			if !partial {
				all, partial, from = all[:0], true, "/"
				break
			}
			slices.SortFunc(all, newestFirst)
			all = all[:maxGathered/2]
		}
	}
	slices.SortFunc(all, newestFirst)
	return all, partial
}

func (b Bin) deletion(ctx context.Context, dir string, id uint64) (*Deletion, error) {
	list, err := b.Deletions(ctx, dir, "")
	if n := slices.IndexFunc(list, func(d *Deletion) bool { return d.ID == id }); n >= 0 {
		return list[n], nil
	}
	if err == nil {
		err = honeyant.E("", honeyant.NotExist, "", errors.New("it is no longer in the trash"))
	}
	return nil, err
}

// Undo restores a deletion below a directory, under a new name if that is not empty. Exist: the
// name is taken.
func (b Bin) Undo(ctx context.Context, dir string, id uint64, name string) (Restored, error) {
	d, err := b.deletion(ctx, dir, id)
	if err != nil {
		return Restored{}, err
	}
	w := Wanted{Path: path.Join(clean(dir), d.Name), Until: d.Deleted}
	to := w.Path
	if name != "" {
		to = path.Join(clean(dir), clean(name))
	}
	if to != w.Path {
		w.To = to
	}
	if _, taken, err := b.walk(ctx, to); err != nil {
		return Restored{}, err
	} else if taken {
		return Restored{}, honeyant.E("", honeyant.Exist, "", errors.Unwrap(errTaken))
	}
	if d.Dir {
		id = 0
	}
	b.confined = clean(dir)
	r, err := b.restore(ctx, &restoring{chooser: chooser{w: w, only: id}})
	if err == nil && r.Files == 0 && r.Next == nil {
		err = honeyant.E("", honeyant.NotExist, "", errors.Unwrap(errGone))
	}
	return r, err
}

// Purge deletes a deletion below a directory for good.
func (b Bin) Purge(ctx context.Context, dir string, id uint64) error {
	d, err := b.deletion(ctx, dir, id)
	if err != nil {
		return err
	}
	if d.partial { // the others may be what is too many
		list, err := b.Deletions(ctx, dir, parse.EscapePath(d.Name))
		n := slices.IndexFunc(list, func(d *Deletion) bool { return d.ID == id })
		if err != nil || n < 0 || list[n].partial {
			return cmp.Or[error](err, honeyant.E("", honeyant.Conflict, "", errors.New("it is too large to be purged here; use `honeyant trash empty PATH`")))
		}
		d = list[n]
	}
	return b.purge(ctx, d.entries, 0)
}
