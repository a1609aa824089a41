package inotify

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
)

// retryLarge is the least time between two attempts to follow a directory that did not fit.
const retryLarge = 10 * time.Second

// names are the entries of a directory that its watchers know.
type names struct {
	entries map[string]entry // nil before the first listing, and if they do not fit
	listed  bool
	retry   time.Time

	busy    map[string]int // names that local calls are changing
	touched map[string]int // during a listing: the names that were busy since it began
}

type entry struct {
	ino  honeyant.Ino
	kind uint32
}

// list reads a watched directory, and queues the events for what has changed.
func (t *Tracker) list(ctx context.Context, n *node) {
	t.mu.Lock()
	d := n.names
	if d == nil {
		t.mu.Unlock()
		return
	}
	if time.Now().Before(d.retry) {
		t.later[n] = d.retry
		t.mu.Unlock()
		return
	}
	if d.entries == nil {
		d.entries = map[string]entry{}
	}
	d.touched = maps.Clone(d.busy)
	// A flood may exceed the limit for a while: its names wait until others are gone.
	first, since, most := !d.listed, n.since, 2*t.o.Limit
	if first {
		most = t.o.Limit - t.size + len(d.entries)
	}
	t.mu.Unlock()

	now := map[string]entry{}
	err := t.o.Source.List(ctx, n.ino, func(name string, ino honeyant.Ino, kind uint32) bool {
		now[name] = entry{ino, kind}
		return len(now) <= most
	})
	var news map[string]bool
	if err == nil && first && !since.IsZero() && len(now) <= most {
		news = t.newNames(ctx, n.ino, now, since)
	}

	t.mu.Lock()
	touched := d.touched
	d.touched = nil
	switch {
	case n.names != d || d.entries == nil: // a local call has ended it
	case err != nil:
		t.soil(n)
	case len(now) > most:
		t.abandon(n)
	default:
		for name := range touched { // the listing may be older than their entries
			delete(now, name)
			if e, ok := d.entries[name]; ok {
				now[name] = e
			}
			t.soil(n)
		}
		for name, e := range now {
			if _, ok := d.entries[name]; first && !ok && !news[name] {
				t.setName(n, name, e)
			}
		}
		t.diff(n, now)
		t.followFiles(n)
		d.listed, n.since = true, time.Time{}
	}
	full := d.entries == nil && n.names == d || t.size >= t.o.Limit
	t.mu.Unlock()
	if full {
		t.warnFull()
	}
}

// newNames tells from their times which entries came between a watch and its discovery.
func (t *Tracker) newNames(ctx context.Context, dir honeyant.Ino, all map[string]entry, since time.Time) map[string]bool {
	// Read after the listing, which may have more than the last reading showed.
	if a, err := t.o.Source.GetAttr(ctx, dir); err == nil && a.Ctime.Std().Before(since) {
		return nil
	}
	news := map[string]bool{}
	for name := range all {
		a, err := t.o.Source.Lookup(ctx, dir, name)
		onlyWritten := a.Mtime == a.Ctime && a.Atime.Std().Before(since) // atime dates from the creation
		if err == nil && !onlyWritten && t.isNews(a.Ctime, since, t.own.inode(a.Ino), t.own.name(dir, name)) {
			news[name] = true
		}
	}
	return news
}

// diff makes a directory's entries those of now, and queues the events. It leaves the directory
// dirty if they are too many for one round. mu is held.
func (t *Tracker) diff(n *node, now map[string]entry) {
	entries, queued := n.names.entries, len(t.queue)
	left := map[honeyant.Ino]string{} // inodes that have lost a name
	for name, e := range entries {
		if now[name] != e {
			left[e.ino] = name
		}
	}
	var came []string
	goes := map[string]string{} // by old name
	for name, e := range now {
		if entries[name] == e {
			continue
		}
		if from, ok := left[e.ino]; ok {
			goes[from] = name
			delete(left, e.ino)
		} else {
			came = append(came, name)
		}
	}
	steps := 0
	more := func() bool {
		if steps++; steps > dirEvents {
			t.soil(n)
		}
		return steps <= dirEvents
	}
	for _, from := range slices.Sorted(maps.Keys(goes)) {
		if _, waits := goes[from]; waits && more() {
			t.move(n, from, goes)
		}
	}
	for name, e := range entries {
		_, moves := goes[name]
		if _, stays := now[name]; !stays && !moves && more() {
			t.setName(n, name, entry{})
			t.queue = append(t.queue, Event{Mask: unix.IN_DELETE, Name: name, Ino: e.ino, Mode: e.kind})
		}
	}
	// Inode numbers rise, so this is nearly the order of creation.
	slices.SortFunc(came, func(a, b string) int { return int(now[a].ino) - int(now[b].ino) })
	for _, name := range came {
		if _, replaces := entries[name]; (replaces || t.size < t.o.Limit) && more() {
			t.arrive(n, name, now[name])
		}
	}
	events := slices.Clone(t.queue[queued:])
	t.queue = t.queue[:queued]
	for _, e := range events {
		t.enqueue(n, e)
	}
}

// move notes a rename, after the one that frees its target. mu is held.
func (t *Tracker) move(n *node, from string, goes map[string]string) {
	to, e := goes[from], n.names.entries[from]
	delete(goes, from)
	if _, taken := goes[to]; taken {
		t.move(n, to, goes)
	}
	t.setName(n, to, e)
	if file := t.nodes[e.ino]; file != nil && file.dir == n {
		file.name, file.moved = to, true
	}
	t.queue = append(t.queue, Event{Mask: unix.IN_MOVE, Name: from, To: to, Ino: e.ino, Mode: e.kind})
	if other := n.names.entries[from]; other == e {
		t.setName(n, from, entry{})
	} else { // an exchange: the name is still there
		t.queue = append(t.queue, Event{Mask: unix.IN_CREATE, Name: from, Ino: other.ino, Mode: other.kind})
	}
}

// arrive notes a name for an inode that was not in the directory. A replaced file raises no
// IN_DELETE, as after a rename: many programs stop watching at that. mu is held.
func (t *Tracker) arrive(n *node, name string, e entry) {
	if old, ok := n.names.entries[name]; ok && (old.kind == honeyant.ModeDir || e.kind == honeyant.ModeDir) {
		t.queue = append(t.queue, Event{Mask: unix.IN_DELETE, Name: name, Ino: old.ino, Mode: old.kind})
	}
	t.setName(n, name, e)
	t.queue = append(t.queue, Event{Mask: unix.IN_CREATE, Name: name, Ino: e.ino, Mode: e.kind})
	if file := t.attach(n, name, e); file != nil {
		file.fresh, file.arrived = true, n.watch.OnlyMoves
		t.soil(file)
	}
	if n.watch.OnlyMoves && e.kind != honeyant.ModeFile {
		t.queue = append(t.queue, Event{Mask: unix.IN_MOVE, Name: movedFrom, To: name, Ino: e.ino, Mode: e.kind})
	}
}

// enqueue queues an event about names, if a watch wants it. mu is held.
func (t *Tracker) enqueue(n *node, e Event) {
	if n.watch.Mask&e.Mask == 0 {
		return
	}
	d := n.names
	name, to := d.entries[e.Name], d.entries[e.To]
	e.Dir, e.Current = n.ino, func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return d.entries[e.Name] == name && d.entries[e.To] == to
	}
	t.queue = append(t.queue, e)
}

// setName sets an entry, or removes it if e is zero. mu is held.
func (t *Tracker) setName(n *node, name string, e entry) {
	entries := n.names.entries
	old, had := entries[name]
	if file := t.nodes[old.ino]; old != e && file != nil && file.dir == n && file.name == name {
		file.dir = nil
		t.release(file)
	}
	if had {
		delete(entries, name)
		t.size--
	}
	if e.ino != 0 {
		entries[name] = e
		t.size++
	}
}

// attach follows a file under a name, if the directory's watch needs that. Directories are left
// out: a lease on one slows down the machine that works in it. mu is held.
func (t *Tracker) attach(n *node, name string, e entry) *node {
	if e.kind == honeyant.ModeDir || n.watch.Mask&contents == 0 && !n.watch.OnlyMoves {
		return nil
	}
	file := t.node(e.ino, n.since)
	file.dir, file.name = n, name
	return file
}

// followFiles attaches the files that are not followed under any name. mu is held.
func (t *Tracker) followFiles(n *node) {
	for name, e := range n.names.entries {
		if file := t.nodes[e.ino]; file == nil || file.dir == nil {
			if file = t.attach(n, name, e); file != nil {
				t.soil(file)
			}
		}
	}
}

// dropNames forgets a directory's entries. mu is held.
func (t *Tracker) dropNames(n *node) {
	if n.names == nil {
		return
	}
	for name := range n.names.entries {
		t.setName(n, name, entry{})
	}
	n.names.entries, n.names.listed = nil, false
}

// abandon gives up a directory that does not fit, until it changes. mu is held.
func (t *Tracker) abandon(n *node) {
	if n.since.IsZero() {
		n.since = time.Now().Add(-mostRest)
	}
	t.dropNames(n)
	n.names.retry = time.Now().Add(retryLarge)
}
