package trash

import (
	"cmp"
	"context"
	"errors"
	"path"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// errStays leaves a deletion in the page's trash, where it is kept as long as was promised.
var errStays = errors.New("the colony's trash cannot keep it")

// carrying is one call of Carry.
type carrying struct {
	Bin
	drive   string // the directory that has the page's trash
	daemon  uint32
	room    record.TrashUsage       // what carried entries may still take
	oldDirs map[string][]item       // the deleted directories that are not in the index
	index   *finder                 // has the others
	stayed  []string                // paths; what was deleted from them stays too, since their gates are unknown
	until   time.Time               // set by the first move, so that each call gets on
	moves   []*meta.Carry           // of the present deletion; a directory follows its contents
	dirs    map[*meta.Carry]item    // those that move directories
	need    record.TrashUsage       // for them
	unseen  map[honeyant.Ino]uint32 // names of its files that were not found in it
}

// Carry moves what the page's own trash in a directory holds into this one. Each file moves
// atomically, so a call may be interrupted. more asks for another call.
//
// Carried entries never leave early and count towards no quota. So only the daemon's user may call
// it, and it takes only what that user or root has put there.
func (b Bin) Carry(ctx context.Context, dir string) (more bool, err error) {
	c := &carrying{Bin: b, drive: clean(dir), oldDirs: map[string][]item{}}
	top, found, err := b.walk(ctx, path.Join(c.drive, record.PageTrashDir))
	if err != nil || !found {
		return false, err
	}
	if b.Listing != nil { // a list shows no half of a deletion, and calls keep the order
		if err := b.Listing.Take(ctx); err != nil {
			return false, err
		}
		defer b.Listing.Give()
	}
	if err := c.survey(ctx); err != nil || !c.trusts(top) {
		return false, err
	}
	slots, err := c.entries(ctx, top.Ino)
	if err != nil {
		return false, err
	}
	// The newest first: the directories above a file were deleted after it, and tell its gates.
	slices.SortFunc(slots, func(a, b meta.DirEntry) int { return cmp.Compare(b.Name, a.Name) })
	for _, slot := range slots {
		at, ok := record.PageTrashTime(slot.Name)
		if age := time.Since(at); !ok || age < 0 || age > record.PageTrashLife || !c.trusts(slot.Attr) {
			continue
		}
		if err = c.plan(ctx, slot.Ino, at); err == nil {
			err = c.move(ctx, top.Ino, slot)
		}
		switch kind := honeyant.KindOf(err); {
		case c.late():
			return true, nil
		case err == nil, err == errStays:
		case kind == honeyant.NotExist, kind == honeyant.Stale, kind == honeyant.NotEmpty: // the page has taken it
		default:
			return false, err
		}
	}
	return false, nil
}

func (c *carrying) trusts(dir honeyant.Attr) bool {
	return dir.IsDir() && (dir.UID == 0 || dir.UID == c.daemon)
}

func (c *carrying) late() bool { return !c.until.IsZero() && time.Now().After(c.until) }

// survey reads the trash. Carried entries get half of what it keeps in any case, so that new
// deletions are kept too.
func (c *carrying) survey(ctx context.Context) error {
	s, err := c.catchUp(ctx)
	c.daemon, c.room = s.UID, record.TrashUsage{Files: min(s.MaxFiles/hardLimit, leastFiles) / 2, Inline: leastInline / 2}
	c.index = &finder{Bin: c.Bin, state: s, places: new(renameTracker)}
	c.take(s.Index.Carried)
	note := func(_ uint64, d *record.Deleted) bool {
		if carried(d) {
			c.take(d.Usage())
		}
		if d.IsDir() {
			c.oldDirs[d.Path] = append(c.oldDirs[d.Path], item{ino: d.Ino, at: d.At.Std().UnixNano()})
		}
		return true
	}
	return cmp.Or(err, c.scan(record.TabOrphan, note), c.scanAfter(record.TabDeleted, s.Index.Last, note))
}

// deletedDirs returns the directories that were deleted at a path.
func (c *carrying) deletedDirs(ctx context.Context, at string) []item {
	dirs := slices.Clone(c.oldDirs[at])
	for it := range c.index.at(ctx, at) {
		if it.dir() {
			dirs = append(dirs, it)
		}
	}
	return dirs
}

func carried(d *record.Deleted) bool { return d.Origin != nil && d.Origin.Carried }

func (c *carrying) take(u record.TrashUsage) {
	c.room.Files -= min(u.Files, c.room.Files)
	c.room.Inline -= min(u.Inline, c.room.Inline)
}

// entries lists a directory, up to a page more than there is room for.
func (c *carrying) entries(ctx context.Context, dir honeyant.Ino) (all []meta.DirEntry, err error) {
	for op := (meta.ReadDir{Volume: c.Volume, Dir: dir, Plus: true}); ; {
		page := op
		r, err := meta.Do(ctx, c.Meta, &page)
		if err != nil {
			return nil, err
		}
		if all = append(all, r.Entries...); r.EOF || uint64(len(all)) > c.room.Files {
			return all, nil
		}
		op.Cookie, op.After = all[len(all)-1].Cookie, all[len(all)-1].Name
	}
}

// plan lists the moves for one deletion. It is carried whole or not at all.
func (c *carrying) plan(ctx context.Context, slot honeyant.Ino, at time.Time) error {
	c.moves, c.dirs, c.need, c.unseen = nil, map[*meta.Carry]item{}, record.TrashUsage{}, map[honeyant.Ino]uint32{}
	it, err := meta.Do(ctx, c.Meta, &meta.Lookup{Volume: c.Volume, Parent: slot, Name: record.PageTrashItem})
	if err != nil {
		return err
	}
	link, err := meta.Do(ctx, c.Meta, &meta.Lookup{Volume: c.Volume, Parent: slot, Name: record.PageTrashOrigin})
	if err != nil || link.Attr.Mode&honeyant.ModeType != honeyant.ModeSymlink {
		return cmp.Or(err, errStays)
	}
	was, err := meta.Do(ctx, c.Meta, &meta.ReadLink{Volume: c.Volume, Ino: link.Attr.Ino})
	if err != nil || !filepath.IsLocal(was.Target) || path.Clean(was.Target) == "." {
		return cmp.Or(err, errStays)
	}
	d := record.Deleted{Path: path.Join(c.drive, was.Target), At: honeyant.TimeOf(at), Origin: &record.Origin{ParentUID: c.daemon}}
	c.stayed = append(c.stayed, d.Path) // until the plan is whole
	if slices.ContainsFunc(c.stayed[:len(c.stayed)-1], func(dir string) bool { return within(path.Dir(d.Path), dir) }) {
		return errStays
	}
	if err := c.place(ctx, &d); err != nil {
		return err
	}
	if err := c.add(ctx, meta.Carry{Volume: c.Volume, Within: slot, Parent: slot, Name: record.PageTrashItem, As: d}, it.Attr); err != nil {
		return err
	}
	for _, names := range c.unseen {
		if names > 0 { // only the name would be kept, and the file could leave before it
			return errStays
		}
	}
	c.stayed = c.stayed[:len(c.stayed)-1]
	return nil
}

// place fills in the expiry of an entry, its parent and its gates. The page noted no gates. So each
// directory that may have been above the entry counts, and one that is unknown counts as closed.
func (c *carrying) place(ctx context.Context, d *record.Deleted) error {
	var above []string
	for at := d.Path; at != "/"; {
		at = path.Dir(at)
		above = append(above, at)
	}
	o, nearest := d.Origin, honeyant.RootIno
	for _, at := range slices.Backward(above) {
		live, exists, err := c.walk(ctx, at)
		if err != nil || exists && (!live.IsDir() || meta.ShowsBucket(live.Ino)) {
			return cmp.Or(err, errStays)
		}
		var dirs []honeyant.Ino
		if o.Parent = live.Ino; exists {
			dirs, nearest = append(dirs, live.Ino), live.Ino
		}
		first := int64(0)
		for _, old := range c.deletedDirs(ctx, at) {
			if old.at < d.At.Std().UnixNano() {
				continue
			}
			if dirs = append(dirs, old.ino); first == 0 || old.at < first {
				first, o.Parent = old.at, old.ino
			}
		}
		if c.index.err != nil {
			return c.index.err
		}
		if len(dirs) == 0 {
			o.Gates = o.Gates.With(acl.Gate{Mode: 0o700})
		}
		for _, dir := range dirs {
			g, err := meta.GateOf(ctx, c.Meta, c.Volume, dir) // live, or on its way to the trash
			if errors.Is(err, honeyant.Stale) {
				g, err = meta.GateOf(ctx, c.Meta, c.Volume, dir.ForSnapshot())
			}
			if err != nil {
				return err
			}
			o.Gates = o.Gates.With(g)
		}
	}
	keep, err := meta.Do(ctx, c.Meta, &meta.GetRetention{Volume: c.Volume, Ino: nearest})
	if err != nil || keep.Seconds < 0 {
		return cmp.Or(err, errStays)
	}
	d.Expires = d.At.Sec + 1 + max(keep.Seconds, int64(record.PageTrashLife/time.Second))
	return nil
}

// add plans the move of an inode, after all that lies in it.
func (c *carrying) add(ctx context.Context, m meta.Carry, a honeyant.Attr) error {
	m.As.Origin.LimitGates()
	if c.need.Files++; a.Size <= honeyant.InlineLimit {
		c.need.Inline += a.Size
	}
	c.need.Inline += uint64(len(m.As.Path) + m.As.Origin.Size())
	longest, _ := record.TrashLimits(wire.First) // it fits at any level
	if c.need.Files > c.room.Files || c.need.Inline > c.room.Inline || len(m.As.Path) > longest {
		return errStays
	}
	if _, _, err := meta.Eval(c.State, meta.Env{Level: wire.Newest}, &m); errors.Is(err, honeyant.Invalid) {
		return errStays
	}
	if a.IsDir() {
		c.dirs[&m] = item{ino: a.Ino, at: m.As.At.Std().UnixNano()}
		if err := c.addContents(ctx, m, a); err != nil {
			return err
		}
	} else if a.Nlink > 1 {
		c.unseen[a.Ino] = cmp.Or(c.unseen[a.Ino], a.Nlink) - 1
	}
	c.moves = append(c.moves, &m)
	return nil
}

func (c *carrying) addContents(ctx context.Context, dir meta.Carry, a honeyant.Attr) error {
	g, err := meta.GateOf(ctx, c.Meta, c.Volume, a.Ino)
	if err != nil {
		return err
	}
	entries, err := c.entries(ctx, a.Ino)
	for _, e := range entries {
		m := dir
		m.Parent, m.Name, m.As.Path = a.Ino, e.Name, path.Join(dir.As.Path, e.Name)
		m.As.Origin = &record.Origin{Parent: a.Ino, ParentUID: a.UID, Gates: dir.As.Origin.Gates.With(g)}
		if err := c.add(ctx, m, e.Attr); err != nil {
			return err
		}
	}
	return err
}

// move makes the planned moves, and removes what the page had around the deletion.
func (c *carrying) move(ctx context.Context, top honeyant.Ino, slot meta.DirEntry) error {
	if c.take(c.need); c.until.IsZero() {
		c.until = time.Now().Add(restoreSlice)
	}
	var files errgroup.Group
	files.SetLimit(restoreAtOnce)
	for _, m := range c.moves {
		if _, isDir := c.dirs[m]; !isDir && !c.late() {
			files.Go(worker.Guard(ctx, func() error { return c.do(ctx, m) }))
		}
	}
	if err := files.Wait(); err != nil {
		return err
	}
	for _, m := range c.moves {
		if c.late() {
			return nil
		}
		if dir, isDir := c.dirs[m]; isDir {
			if err := c.do(ctx, m); err != nil {
				return err
			}
			c.oldDirs[m.As.Path] = append(c.oldDirs[m.As.Path], dir)
		}
	}
	// After a crash here, the rest expires in the page's trash.
	if err := c.do(ctx, &meta.Unlink{Volume: c.Volume, Parent: slot.Ino, Name: record.PageTrashOrigin}); err != nil {
		return err
	}
	return c.do(ctx, &meta.Rmdir{Volume: c.Volume, Parent: top, Name: slot.Name})
}

func (c *carrying) do(ctx context.Context, op meta.Op) error {
	_, err := c.Meta.Do(ctx, op)
	return err
}
