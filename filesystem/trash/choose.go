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
	"github.com/honeyant/honeyant/internal/fsutil"
)

// Why a restore leaves an entry in the trash.
var (
	errLeftOver = honeyant.E("", honeyant.Exist, "", errors.New("it seems to be a lock, an old journal or a part of an upload; to get it, restore it by its own path"))
	errTaken    = honeyant.E("", honeyant.Exist, "", errors.New("its name is taken"))
	errTwin     = honeyant.E("", honeyant.Exist, "", errors.New("another directory has had that name; restore the directory by its own path, or with --to"))
	errGone     = honeyant.E("", honeyant.Exist, "", errors.New("it was a hard link to a file that is gone or has another quota, or it has left the trash"))
	errOpen     = honeyant.E("", honeyant.Conflict, "", errors.New("users who could not reach it before could reach it there; choose a new name with --to"))
	errOwner    = honeyant.E("", honeyant.Conflict, "", errors.New("its directory now belongs to another user; choose a new name with --to"))
	errDenied   = honeyant.E("", honeyant.Permission, "", errors.New("you may not write to that directory; choose another place with --to"))
)

// A chooser selects one version of each path, a batch at a time, and sorts out what programs
// deleted in their work.
type chooser struct {
	*finder
	w      Wanted
	only   uint64 // the one entry that is wanted, or 0
	moved  bool   // to another place than the old one
	placed bool   // w.To is final

	live, target liveTree // at Path, and at To
	twins        map[string]*twins

	items       []item // the batch, by path
	strangers   []item // the newest of each of its paths; see stranger
	after, last string // it has all paths after the one and up to the other
}

// batchSize bounds the paths of a batch.
const batchSize = 1024

// near selects what a restore of top may ask for: its tree, its sidecars and the directories above.
func near(top string) func(string) bool {
	return func(at string) bool {
		suffix, ok := strings.CutPrefix(at, top)
		return within(at, top) || within(top, at) || ok && slices.Contains(fsutil.CompanionSuffixes, suffix)
	}
}

// typeAt returns the type bits of what has an entry's name, or 0.
func (c *chooser) typeAt(at string) uint32 {
	if c.apart() && within(at, c.w.Path) {
		return 0
	}
	return c.live.typeAt(c.Bin, at, &c.err)
}

// read reads the batch that follows a path, and reports whether there is another.
func (c *chooser) read(ctx context.Context, after string) (more bool) {
	c.items, c.strangers, c.after, c.last, c.live, c.target = c.items[:0], c.strangers[:0], after, "", liveTree{}, liveTree{}
	if after == "" || c.twins == nil {
		c.twins = map[string]*twins{}
	}
	maps.DeleteFunc(c.twins, func(at string, _ *twins) bool { return !strings.HasPrefix(after, at) })
	var v versions
	paths := 0
	finish := func() {
		if v.stranger.id != 0 {
			c.strangers = append(c.strangers, v.stranger)
		}
		c.items, v = c.pick(c.items, &v), versions{}
	}
	for it := range c.tree(ctx, c.w.Path, after+"\x01") {
		if it.path != c.last {
			if more = paths == batchSize; more {
				break
			}
			finish()
			c.last, paths = it.path, paths+1
		}
		c.offer(ctx, &v, it)
	}
	finish()
	return more && c.err == nil
}

// versions is what matters of the entries of one path.
type versions struct {
	count                  int
	newest, second, oldest item
	stranger               item // the newest that does not count
}

// excluded reports whether an entry is too late, or not the one that is wanted.
func (c *chooser) excluded(it *item) bool {
	return within(it.path, c.w.Path) && (!c.w.Until.IsZero() && time.Unix(0, it.at).After(c.w.Until) || c.only != 0 && it.id != c.only)
}

func (c *chooser) offer(ctx context.Context, v *versions, it item) {
	if c.excluded(&it) || time.Unix(0, it.at).Before(c.w.Since) {
		return
	}
	if c.stranger(ctx, &it) {
		if it.at >= v.stranger.at {
			v.stranger = it
		}
		return
	}
	switch v.count++; {
	case v.count == 1 || newestFirst(it, v.newest) < 0:
		v.newest, v.second = it, v.newest
	case v.count == 2 || newestFirst(it, v.second) < 0:
		v.second = it
	}
	if v.count == 1 || newestFirst(it, v.oldest) > 0 {
		v.oldest = it
	}
}

// pick appends the last version, if there is any. A file that still exists was only replaced: then
// Since asks for the version of that time.
func (c *chooser) pick(list []item, v *versions) []item {
	switch it := v.newest; {
	case v.count == 0:
		return list
	case v.count > 1 && !c.w.Since.IsZero() && it.file() && c.typeAt(it.path) == honeyant.ModeFile:
		return append(list, v.oldest)
	default:
		it.before = v.second.at
		return append(list, it)
	}
}

// chosen returns the version of a path that was selected, or nil.
func (c *chooser) chosen(ctx context.Context, at string) *item {
	list := c.items
	if at <= c.after || at > c.last || !within(at, c.w.Path) {
		var v versions
		for it := range c.at(ctx, at) {
			c.offer(ctx, &v, it)
		}
		list = c.pick(nil, &v)
	}
	if n, found := slices.BinarySearchFunc(list, at, func(it item, at string) int { return cmp.Compare(it.path, at) }); found {
		return &list[n]
	}
	return nil
}

// oldDir returns the deleted directory of a path that a restore would use, from any run.
func (c *chooser) oldDir(ctx context.Context, at string) (dir item, found bool) {
	if !within(at, c.w.Path) && !within(c.w.Path, at) {
		return dir, false
	}
	for it := range c.at(ctx, at) {
		if it.dir() && !c.excluded(&it) && it.at >= dir.at && !c.stranger(ctx, &it) {
			dir, found = it, true
		}
	}
	return dir, found
}

// The roles of a chosen entry.
const (
	ordinary = iota
	unwanted // a program deleted it in its work
	paired   // a sidecar that comes back only together with its database
	ofTwin   // see stranger
)

func (c *chooser) roleOf(ctx context.Context, it *item) int {
	if it.path == c.w.Path {
		return ordinary
	}
	if at := it.database(); at != "" {
		db := c.chosen(ctx, at)
		switch deleted := db != nil && db.file(); {
		case deleted && it.belongsTo(db) && !it.leftOver():
			return paired
		case deleted || c.typeAt(at) == honeyant.ModeFile:
			return unwanted
		}
	}
	if it.leftOver() {
		return unwanted
	}
	return ordinary
}

// sidecarsOf returns the sidecars that are paired with a file.
func (c *chooser) sidecarsOf(ctx context.Context, db *item) (list []item) {
	for _, suffix := range fsutil.CompanionSuffixes {
		if side := c.chosen(ctx, db.path+suffix); side != nil && db.file() && c.roleOf(ctx, side) == paired {
			list = append(list, *side)
		}
	}
	return list
}

// nothingThere is the error for a path without entries. Its kind is Stale if the trash has had
// something there, and else NotExist.
func (r *restoring) nothingThere() error {
	kind, what := honeyant.NotExist, "nothing"
	if r.As != nil {
		what = "nothing of yours"
	}
	if what += " to restore there"; r.purged() > 0 {
		kind, what = honeyant.Stale, what+": what was deleted there has been purged early"
	}
	open := ""
	r.w.To = r.w.Path
	if err := r.eachOpen(func(at string) { open = at }); err != nil {
		return err
	} else if open != "" {
		return honeyant.E("", honeyant.Conflict, open, errors.New(stillOpen))
	}
	return honeyant.E("", kind, r.w.Path, errors.New("the trash has "+what+"; see `honeyant trash ls` and `honeyant snapshot ls`"))
}

// chooseTarget sets To. Only the contents of a directory that was not deleted itself are restored
// into one that exists.
func (r *restoring) chooseTarget(ctx context.Context, first *item) error {
	tree := first.path != r.w.Path
	to := clean(cmp.Or(r.w.To, r.w.Path))
	a, taken, err := r.walk(ctx, to)
	if db := first.database(); db != "" && !tree && !r.moved && r.typeAt(db) == honeyant.ModeFile {
		taken = true // under its own name it would change the database
	}
	switch {
	case !taken || err != nil:
	case r.moved && a.IsDir():
		to = path.Join(to, path.Base(r.w.Path)) // as cp does
		a, taken, err = r.walk(ctx, to)
	case !r.moved && !(tree && a.IsDir()):
		to = fsutil.NameWithSuffix(to, "@trash")
		a, taken, err = r.walk(ctx, to)
	}
	if r.w.To = to; taken && !(tree && a.IsDir()) {
		return honeyant.E("", honeyant.Exist, to, errors.New("it already exists; choose another name with --to"))
	}
	return err
}
