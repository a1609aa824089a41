package inotify

import (
	"context"
	"maps"
	"time"

	"github.com/honeyant/honeyant"
)

// names are the entries of a directory that its watchers know.
type names struct {
	entries map[string]entry // nil before the first listing, and if they do not fit
	listed  bool
	full    bool // some or all are left out for lack of room
	retry   time.Time
	stirred time.Time      // the changes that are not in entries are no older; zero: there are none
	missed  map[string]int // entries whose inodes have left, and the round that first saw it

	lastUntil int // the round until which other directories are read first

	busy    map[string]int // names that local calls are changing
	touched map[string]int // during a listing: the names that were busy since it began
}

type entry struct {
	ino  honeyant.Ino
	kind uint32
}

func (e entry) isDir() bool { return e.kind == honeyant.ModeDir }

// watchedName is a name in a watched directory.
type watchedName struct {
	dir  *node
	name string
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
	first, most := !d.listed, 2*t.o.Limit
	if first {
		most = t.o.Limit
	}
	t.mu.Unlock()

	now := map[string]entry{}
	err := t.o.Source.List(ctx, n.ino, func(name string, ino honeyant.Ino, kind uint32) bool {
		now[name] = entry{ino, kind}
		return len(now) <= most
	})
	var news map[string]bool
	if err == nil && first && len(now) <= most {
		news = t.newNames(ctx, n.ino, now, t.firstSince(ctx, n))
	}
	later := err != nil || t.inTransit(ctx, n)

	t.mu.Lock()
	defer t.mu.Unlock()
	defer func() { d.touched = nil }()
	ended := func() bool { return n.names != d || d.entries == nil } // by a local call
	switch {
	case ended():
	case later:
		t.soil(n)
	case len(now) > most || first && !t.room(n, len(now)-len(d.entries)):
		t.abandon(n)
	default:
		t.merge(n, now, news)
		plan := t.diff(n, now)
		rest := len(plan) > dirEvents
		plan = plan[:min(len(plan), dirEvents)]
		t.mu.Unlock()
		t.study(ctx, n, plan)
		if t.mu.Lock(); ended() {
			return
		}
		if t.apply(n, plan); rest && !d.full {
			t.soil(n)
		}
		t.followFiles(n)
		d.listed, n.since = true, time.Time{}
		if _, dirty := t.dirty[n]; !dirty && !d.full {
			d.stirred = time.Time{}
		}
	}
}

// merge makes a listing and the entries agree in all that is no news. mu is held.
func (t *Tracker) merge(n *node, now map[string]entry, news map[string]bool) {
	d := n.names
	for name := range d.touched { // the listing may be older than their entries
		delete(now, name)
		if e, ok := d.entries[name]; ok {
			now[name] = e
		}
		t.soil(n)
	}
	if d.listed {
		return
	}
	d.stirred = n.since
	for name, e := range now {
		_, moved := t.homes[e.ino]
		isNews := news[name] && t.arrivals[e.ino].movedTo != n.ino || moved && e.isDir()
		if _, ok := d.entries[name]; !ok && !isNews {
			t.setName(n, name, e)
		}
	}
}

// newNames tells from their times which entries came between a watch and its discovery.
func (t *Tracker) newNames(ctx context.Context, dir honeyant.Ino, all map[string]entry, since time.Time) map[string]bool {
	if since.IsZero() {
		return nil
	}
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

// setName sets an entry, or removes it if e is zero. mu is held.
func (t *Tracker) setName(n *node, name string, e entry) {
	entries := n.names.entries
	old, had := entries[name]
	if file := t.nodes[old.ino]; old != e && file != nil && file.dir == n && file.name == name {
		file.dir, file.astray = nil, false
		t.release(file)
	}
	if t.homes[old.ino] == (watchedName{n, name}) {
		delete(t.homes, old.ino)
	}
	if had {
		delete(entries, name)
		t.size--
	}
	if e.ino != 0 {
		entries[name], t.homes[e.ino] = e, watchedName{n, name}
		t.size++
	}
}

// attach follows a file under a name, if the directory's watch needs that. Directories are left
// out: a lease on one slows down the machine that works in it. mu is held.
func (t *Tracker) attach(n *node, name string, e entry) *node {
	if e.isDir() || n.watch.Mask&contents == 0 && !n.watch.OnlyMoves {
		return nil
	}
	file := t.node(e.ino, n.since)
	file.dir, file.name, file.astray = n, name, false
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
	n.names.entries, n.names.missed, n.names.listed = nil, nil, false
}
