package trash

import (
	"context"
	"math"
	"path"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Several directories can have had one path: some in the trash, and one that is live. A restore is
// about one of these twins, and leaves what was deleted from the others.

// twins is what a restore knows of the directories of one path.
type twins struct {
	live   honeyant.Ino // 0: none
	wanted item         // the deleted one that comes back; its ino is 0 if none does
	others bool         // there are more in the trash
	before int64        // when the newest of those was deleted
	// Up to this time, entries whose directory has left the trash are of one that went beside
	// the live one.
	parted int64
}

// apart reports whether the restore is about a deleted directory whose name is taken.
func (c *chooser) apart() bool { return !c.w.Apart.IsZero() }

// twinsAt looks at the directories of a path at or below Path.
func (c *chooser) twinsAt(ctx context.Context, at string) *twins {
	if t := c.twins[at]; t != nil {
		return t
	}
	t := &twins{live: c.live.dirAt(c.Bin, at, &c.err)}
	if at != c.w.Path {
		t.parted = c.twinsAt(ctx, path.Dir(at)).parted
	}
	var n record.TrashNote
	if t.live != 0 && !c.moved && c.load(c.key(record.NoteRestore, partedName(at)), n.Fields, &c.err) && n.Ino == t.live {
		t.parted = max(t.parted, n.Last)
	}
	var newest item
	var times [2]int64 // of the last two directories
	for it := range c.at(ctx, at) {
		if it.dir() {
			times = [2]int64{max(times[0], it.at), max(times[1], min(times[0], it.at))}
		}
		if !c.excluded(&it) && (newest.id == 0 || newestFirst(it, newest) < 0) && c.inWantedDir(ctx, &it) {
			newest = it
		}
	}
	taken := t.live != 0 && !c.apart() || c.placed && c.moved && c.target.dirAt(c.Bin, c.newPath(at), &c.err) != 0
	if t.before = times[0]; newest.dir() && !taken {
		if t.wanted = newest; newest.at == times[0] {
			t.before = times[1]
		}
	}
	t.others = t.before != 0
	c.twins[at] = t
	return t
}

// inWantedDir reports whether an entry was deleted from the directory that the restore is about.
func (c *chooser) inWantedDir(ctx context.Context, it *item) bool {
	if it.path == c.w.Path || !within(it.path, c.w.Path) {
		return true
	}
	t := c.twinsAt(ctx, path.Dir(it.path))
	switch {
	case it.parent == 0: // from before level 3
		return it.at > t.parted && (it.at > t.before || t.wanted.ino != 0 && t.wanted.at <= t.before)
	case it.parent == t.wanted.ino:
		return true
	case it.parent == t.live:
		return !c.apart()
	case t.others:
		_, deleted, err := c.State.Get(record.InoKey(record.TabInode, c.Volume, it.parent.ForSnapshot()))
		if c.fail(err); deleted {
			return false
		}
	}
	return it.at > t.parted // its directory was restored before, and has another number since
}

// stranger reports whether an entry is a twin that stays in the trash, or was deleted from one.
func (c *chooser) stranger(ctx context.Context, it *item) bool {
	return !c.inWantedDir(ctx, it) || it.dir() && within(it.path, c.w.Path) && c.twinsAt(ctx, it.path).wanted.id != it.id
}

// displaced returns the deleted directory at Path, if a live one has its name.
func (c *chooser) displaced(ctx context.Context) (dir item, found bool) {
	for it := range c.at(ctx, c.w.Path) {
		if it.dir() && !c.excluded(&it) && !time.Unix(0, it.at).Before(c.w.Since) && it.at >= dir.at {
			dir, found = it, true
		}
	}
	return dir, found && c.live.dirAt(c.Bin, c.w.Path, &c.err) != 0
}

// partedName returns the rest of the key of the note on a directory that was restored beside the
// live one. No user has that number.
func partedName(at string) string { return record.Numbered(at, math.MaxUint64) }

// part notes that the directory of a restore goes elsewhere, so that what the restore leaves of it
// never joins the live one.
func (r *restoring) part(ctx context.Context, expires int64) error {
	if !r.apart() || !r.state.Index.On {
		return nil
	}
	n := record.TrashNote{Expires: expires, Ino: r.live.dirAt(r.Bin, r.w.Path, &r.err), Last: r.w.Apart.UnixNano(), To: r.w.To}
	_, err := r.Meta.Do(ctx, &meta.MarkRestore{Volume: r.Volume, Rest: partedName(r.w.Path), Note: n})
	return err
}
