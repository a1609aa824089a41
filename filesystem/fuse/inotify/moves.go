package inotify

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
)

// A move between watched directories is raised by the listing of its target. Until then the source
// keeps the entry, and the events inside a moved directory wait.

const (
	// holdRounds is how long a name that has gone waits for its inode to turn up.
	holdRounds = 2
	// For lastRounds after that, its directory is read last. A busy round may not reach them all.
	lastRounds = 5
	// closeRounds is how long a move waits for a close: more than two renewals of leases.
	closeRounds = 3
	// arrivalLife exceeds the longest time between two searches for watches.
	arrivalLife = 15 * time.Second
	// recallLag is how long before the recall of its parent a directory may be dated.
	recallLag = 2 * time.Second
	// mostDepth ends a walk through the known parents, which a race may have made a circle.
	mostDepth = 4096
)

// arrival is a directory that has come into a watched one. A recursive watcher adds its watch only
// when it hears of that, and would miss what has happened inside until then.
type arrival struct {
	told, since time.Time
	to          []Watcher
	movedTo     honeyant.Ino // the parent that its move was raised in, before that was listed
}

// arrivals are those within arrivalLife.
type arrivals map[honeyant.Ino]arrival

func (all arrivals) add(dir honeyant.Ino, a arrival, limit int) {
	if a.told = time.Now(); len(all) < limit {
		all[dir] = a
	}
}

func (all arrivals) expire() {
	maps.DeleteFunc(all, func(_ honeyant.Ino, a arrival) bool { return time.Since(a.told) > arrivalLife })
}

// holdDepartures puts the names back into a listing whose inodes may yet turn up in another watched
// directory. mu is held.
func (t *Tracker) holdDepartures(n *node, now map[string]entry) {
	d := n.names
	goes, left, came := pair(d.entries, now)
	missed := d.missed
	if d.missed = nil; len(left) == 0 {
		return
	}
	unread := false
	for other := range t.dirty {
		unread = unread || other != n && other.names != nil
	}
	growing := len(t.arrivals) > 0 || slices.ContainsFunc(came, func(name string) bool { return now[name].isDir() })
	comes := map[string]string{}
	for from, to := range goes {
		comes[to] = from
	}
	d.missed = map[string]int{}
	for _, name := range left {
		if d.missed[name] = missed[name]; missed[name] == 0 {
			d.missed[name], d.lastUntil = t.rounds, t.rounds+lastRounds
		}
		if t.rounds-d.missed[name] < holdRounds && (unread || growing && d.entries[name].isDir()) {
			for ; name != ""; name = comes[name] { // and the renames that need the name
				now[name] = d.entries[name]
			}
			t.soil(n)
		}
	}
}

// origin returns the place in another watched directory from which an inode may have moved. A file
// is rather deleted and created than moved unheard. mu is held.
func (t *Tracker) origin(n *node, e entry) watchedName {
	from, ok := t.homes[e.ino]
	if !ok || from.dir == n || !e.isDir() && (n.watch.NoMoves || from.dir.watch.NoMoves) {
		return watchedName{}
	}
	return from
}

// hasLost reports whether the name no longer leads to ino.
func (p watchedName) hasLost(ctx context.Context, s Source, ino honeyant.Ino) bool {
	a, err := s.Lookup(ctx, p.dir.ino, p.name)
	return leadsElsewhere(&a, err, ino)
}

// study finds out what the listing does not show.
func (t *Tracker) study(ctx context.Context, n *node, plan []change) {
	for i := range plan {
		switch c := &plan[i]; {
		case c.isDir() && c.name == "":
			c.toDir, c.to = whereIs(ctx, t.o.Source, c.ino)
		case c.isDir() && c.from.dir == nil:
			c.how, c.since = t.cameHow(ctx, n, c.name)
		case c.isDir() || c.name == "" || c.from.dir == nil:
		case c.from.dir != n && !c.from.hasLost(ctx, t.o.Source, c.ino): // a further link
			c.from = watchedName{}
		default:
			c.waits = t.awaitsClose(ctx, c)
		}
	}
}

// awaitsClose reads a moved file, and reports whether its move should wait for its close. The
// leader learns of a close only with the next renewal of leases, but of a rename at once.
func (t *Tracker) awaitsClose(ctx context.Context, c *change) bool {
	t.mu.Lock()
	file := t.followed(c)
	t.mu.Unlock()
	if file == nil || !t.read(ctx, file) || t.closed(ctx, file) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if file.written.IsZero() || file.mtime == file.ctime || file.waited >= closeRounds {
		return false
	}
	if file.waited++; c.from.dir.names != nil {
		delete(c.from.dir.names.missed, c.from.name) // it has turned up
	}
	return true
}

// followed returns the moved file, if it is followed under its old name. mu is held.
func (t *Tracker) followed(c *change) *node {
	if file := t.nodes[c.ino]; file != nil && (watchedName{file.dir, file.name}) == c.from {
		return file
	}
	return nil
}

// whereIs returns a directory's parent and name, or 0 if it is deleted.
func whereIs(ctx context.Context, s Source, dir honeyant.Ino) (parent honeyant.Ino, name string) {
	at, err := s.Path(ctx, dir)
	if err != nil {
		return 0, ""
	}
	up, _ := s.Lookup(ctx, dir, "..") // 0 after an error
	return up.Ino, path.Base(at)
}

// cameHow tells from a directory's times whether it was made in n or moved there. Making it sets
// all three, a change inside the mtime and the ctime. A move sets only the ctime, to the parent's
// mtime. But so may a copy that restores times and modes.
func (t *Tracker) cameHow(ctx context.Context, n *node, name string) (how uint32, since time.Time) {
	t.mu.Lock()
	var listed bool
	if d := n.names; d != nil {
		since, listed = d.stirred, d.listed
	}
	t.mu.Unlock()
	a, err := t.o.Source.Lookup(ctx, n.ino, name)
	parent, err2 := t.o.Source.GetAttr(ctx, n.ino)
	switch touched := a.Ctime != a.Mtime; {
	case err != nil || err2 != nil || !touched && a.Atime == a.Ctime:
	case touched && a.Ctime == parent.Mtime:
		return unix.IN_MOVED_TO, a.Ctime.AfterBy1().Std()
	case listed && (a.Atime.Std().Before(since.Add(-recallLag)) || touched && a.Ctime.Before(parent.Mtime)):
		return unix.IN_MOVED_TO | unix.IN_CREATE, since
	}
	return unix.IN_CREATE, since
}

// firstSince returns the time from which changes are news at a directory's first listing.
func (t *Tracker) firstSince(ctx context.Context, n *node) time.Time {
	var came arrival
	for ino := n.ino; len(t.arrivals) > 0 && ino != honeyant.RootIno; {
		t.mu.Lock()
		above := t.nodes[ino]
		known := above != nil && above.names != nil && above.names.listed
		t.mu.Unlock()
		if came = t.arrivals[ino]; known || !came.told.IsZero() {
			break
		}
		up, err := t.o.Source.Lookup(ctx, ino, "..")
		if ino = up.Ino; err != nil {
			break
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	told := slices.ContainsFunc(came.to, func(w Watcher) bool { return w.Process != 0 && slices.Contains(n.watch.By, w) })
	if told && !came.since.IsZero() && came.since.Before(n.since) {
		n.since = came.since
	}
	return n.since
}

// move notes a rename. mu is held.
func (t *Tracker) move(n *node, c *change) (events []Event) {
	source := c.from.dir
	e := c.event(unix.IN_MOVE, c.from)
	e.ToDir, e.To = n.ino, c.name
	if file := t.followed(c); file != nil {
		for _, mask := range file.beforeMove(n.watch) {
			events = append(events, e)
			events[len(events)-1].Mask = mask
		}
		file.dir, file.name, file.moved, file.astray, file.arrived, file.waited = n, c.name, true, false, false, 0
		t.soil(file)
	}
	e.Self = !c.isDir() && t.watches[c.ino].Mask&unix.IN_MOVE_SELF != 0
	events = append(events, e)
	t.setName(n, c.name, c.entry)
	if other := source.names.entries[c.from.name]; other == c.entry {
		t.setName(source, c.from.name, entry{})
	} else { // an exchange: the name is still there
		events = append(events, other.event(unix.IN_CREATE, c.from))
	}
	if source != n && source.watch.NoMoves {
		events = append(events, c.event(unix.IN_DELETE, c.from))
	}
	if source != n && n.watch.NoMoves {
		events = append(events, c.event(unix.IN_CREATE, watchedName{n, c.name}))
	}
	return events
}

// beforeMove takes the pending events of a moved file that belong to its old name. Programs take
// both IN_CLOSE_WRITE and IN_MOVED_TO to mean that a file is complete, and must not hear that twice
// for one name. to is the watch on the new directory. mu is held.
func (n *node) beforeMove(to Watch) (masks []uint32) {
	if n.mtime == n.ctime { // it was written after the move
		return nil
	}
	for _, mask := range []uint32{unix.IN_MODIFY, unix.IN_CLOSE_WRITE} {
		if n.pending&mask != 0 {
			masks, n.pending = append(masks, mask), n.pending&^mask
		}
	}
	if !to.NoMoves && n.watch.Mask&unix.IN_CLOSE_WRITE == 0 { // if it is open, only a write is news
		n.written = time.Time{}
	}
	return masks
}

// inTransit reports whether a directory, or one above it, has moved and its watchers have not heard
// of that yet. They would give its events a wrong path.
func (t *Tracker) inTransit(ctx context.Context, n *node) bool {
	for range mostDepth {
		t.mu.Lock()
		home, ok := t.homes[n.ino]
		_, unread := t.dirty[home.dir]
		t.mu.Unlock()
		if !ok || unread && home.hasLost(ctx, t.o.Source, n.ino) {
			return ok
		}
		n = home.dir
	}
	return false
}

// waitsForName reports whether a file's events must wait for a move, and leaves it dirty then.
func (t *Tracker) waitsForName(ctx context.Context, n *node) bool {
	t.mu.Lock()
	dir, astray, due := n.dir, n.astray, n.pending != 0 && !n.gone
	t.mu.Unlock()
	if dir == nil || !due || !astray && !t.inTransit(ctx, dir) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.soil(n)
	return true
}
