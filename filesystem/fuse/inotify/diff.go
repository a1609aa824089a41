package inotify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
)

// A listing becomes events in three steps: diff plans the changes, study asks the volume about them
// without the mutex, and apply enters them.

// change is an inode that has come into a directory, has left it, or has another name there.
type change struct {
	entry
	from watchedName // zero if the watchers have not seen it
	name string      // "" if it has left

	waits bool // study has put it off

	// What study has found out about a directory.
	toDir honeyant.Ino // where it lives on
	to    string
	how   uint32    // IN_CREATE, IN_MOVED_TO, or in doubt both
	since time.Time // what has happened in it from then on is news
}

// diff plans the changes that lead from a directory's entries to those of now, each after the one
// that frees its name. mu is held.
func (t *Tracker) diff(n *node, now map[string]entry) (plan []change) {
	entries := n.names.entries
	t.holdDepartures(n, now)
	goes, left, came := pair(entries, now)
	for _, name := range left {
		// A replaced file raises no IN_DELETE, as after a rename: many programs then stop watching.
		if e, replaced := now[name]; !replaced || e.isDir() || entries[name].isDir() {
			plan = append(plan, change{entry: entries[name], from: watchedName{n, name}})
		}
	}
	var rename func(from string)
	rename = func(from string) {
		if to, waits := goes[from]; waits {
			delete(goes, from)
			rename(to)
			plan = append(plan, change{entry: entries[from], from: watchedName{n, from}, name: to})
		}
	}
	for _, from := range slices.Sorted(maps.Keys(goes)) {
		rename(from)
	}
	// Inode numbers rise, so this is nearly the order of creation.
	slices.SortFunc(came, func(a, b string) int { return cmp.Compare(now[a].ino, now[b].ino) })
	var last []change // they may have to wait for room
	for _, name := range came {
		if c := (change{entry: now[name], from: t.origin(n, now[name]), name: name}); c.grows(n) {
			last = append(last, c)
		} else {
			plan = append(plan, c)
		}
	}
	return append(plan, last...)
}

// grows reports whether a change in n needs room. mu is held.
func (c *change) grows(n *node) bool { return c.from.dir == nil && n.names.entries[c.name].ino == 0 }

// pair compares two listings. goes has the new name for each old one of a renamed inode. left and
// came are the names of the other inodes that are only in the first, or only in the second.
func pair(was, now map[string]entry) (goes map[string]string, left, came []string) {
	lost := map[honeyant.Ino]string{}
	for name, e := range was {
		if now[name] != e {
			lost[e.ino], left = name, append(left, name)
		}
	}
	goes = map[string]string{}
	for name, e := range now {
		if was[name] == e {
			continue
		}
		if from, ok := lost[e.ino]; ok {
			goes[from] = name
			delete(lost, e.ino)
		} else {
			came = append(came, name)
		}
	}
	return goes, slices.DeleteFunc(left, func(name string) bool { return goes[name] != "" }), came
}

// apply enters the changes, and queues their events. mu is held.
func (t *Tracker) apply(n *node, plan []change) {
	asked := false
	n.names.full = false
	var events []Event
	for i := range plan {
		c := &plan[i]
		if c.grows(n) && t.size >= t.o.Limit && !asked {
			asked = true
			t.room(n, len(plan)-i)
		}
		switch {
		case c.waits || c.overtaken(n, t.homes[c.ino]):
			if c.from.dir == n { // and the changes that need its name
				n.names.touched[c.from.name]++
			}
			t.soil(n)
		case c.name == "":
			events = append(events, t.depart(n, c)...)
		case c.from.dir != nil:
			events = append(events, t.move(n, c)...)
		case c.grows(n) && t.size >= t.o.Limit:
			n.names.full, t.later[n] = true, time.Now().Add(retryLarge)
			t.crowded.Store(true)
		default:
			events = append(events, t.arrive(n, c)...)
		}
	}
	for _, e := range events {
		t.enqueue(e)
	}
}

// overtaken reports whether a name of a change has been in use since it was planned. mu is held.
func (c *change) overtaken(n *node, home watchedName) bool {
	if other := c.from.dir; other != nil && other != n {
		return n.names.touched[c.name] > 0 || home != c.from || other.names.busy[c.from.name] > 0
	}
	return n.names.touched[c.name]+n.names.touched[c.from.name] > 0
}

// depart notes that an inode has left for no watched directory. mu is held.
func (t *Tracker) depart(n *node, c *change) (events []Event) {
	t.setName(n, c.from.name, entry{})
	if c.toDir != 0 {
		a := t.arrivals[c.ino]
		a.movedTo = c.toDir
		t.arrivals.add(c.ino, a, t.o.Limit)
		events = append(events, Event{Mask: unix.IN_MOVE, Dir: n.ino, Name: c.from.name, ToDir: c.toDir, To: c.to, Ino: c.ino, Mode: c.kind})
	}
	if c.toDir == 0 || n.watch.NoMoves {
		events = append(events, c.event(unix.IN_DELETE, c.from))
	}
	return events
}

// arrive notes a name for an inode that the watchers have not seen. mu is held.
func (t *Tracker) arrive(n *node, c *change) (events []Event) {
	t.setName(n, c.name, c.entry)
	if file := t.attach(n, c.name, c.entry); file != nil {
		file.fresh, file.arrived = true, n.watch.OnlyMoves && c.kind == honeyant.ModeFile
		t.soil(file)
	}
	if c.isDir() {
		t.arrivals.add(c.ino, arrival{since: c.since, to: n.watch.By}, t.o.Limit)
	}
	move := Event{Mask: unix.IN_MOVE, ToDir: n.ino, To: c.name, Ino: c.ino, Mode: c.kind}
	if c.how&unix.IN_MOVED_TO != 0 {
		events = append(events, move)
	}
	if c.how != unix.IN_MOVED_TO || n.watch.NoMoves {
		events = append(events, c.event(unix.IN_CREATE, watchedName{n, c.name}))
	}
	if c.how&unix.IN_MOVED_TO == 0 && n.watch.OnlyMoves && c.kind != honeyant.ModeFile {
		move.Dir, move.Name = n.ino, movedFrom
		events = append(events, move)
	}
	return events
}

func (e entry) event(mask uint32, at watchedName) Event {
	return Event{Mask: mask, Dir: at.dir.ino, Name: at.name, Ino: e.ino, Mode: e.kind}
}

// enqueue queues an event about names, if a watch wants it. mu is held.
func (t *Tracker) enqueue(e Event) {
	from, to := t.watches[e.Dir].Mask&^unix.IN_MOVED_TO, t.watches[e.ToDir].Mask&unix.IN_MOVED_TO
	if (from|to|t.watches[e.Ino].Mask&contents)&e.Mask == 0 && !e.Self {
		return
	}
	state := func() [2]entry { return [2]entry{t.nodes[e.Dir].entry(e.Name), t.nodes[e.ToDir].entry(e.To)} }
	was := state()
	e.Current = func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return state() == was
	}
	t.queue = append(t.queue, e)
}

// entry returns what the watchers know of a name. n may be nil. mu is held.
func (n *node) entry(name string) entry {
	if n != nil && n.names != nil {
		return n.names.entries[name]
	}
	return entry{}
}
