package inotify

import (
	"context"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
)

const (
	// The question whether a written file is closed is repeated after a quarter of the time since
	// its last change, up to askMost, and for askFor.
	askMost = 4 * time.Second
	askFor  = 10 * time.Minute
	// movedFrom is the name from which a new file comes, for a watch that hears only of moves.
	movedFrom = ".honeyant-moved"
)

// node is an inode that is watched, or a file in a watched directory.
type node struct {
	ino   honeyant.Ino
	watch Watch
	dir   *node // with one of the file's names, if that is watched
	name  string
	names *names // of a watched directory

	seen
	known bool
	since time.Time // changes from then on are news at the first reading; zero: none are
	fresh bool      // the file has just got its name
	moved bool      // a rename explains its next ctime
	// astray means that it no longer has its name. Its events wait until the directory is listed.
	astray bool
	gone   bool

	pending uint32    // events to raise
	tries   int       // of those
	written time.Time // the last change that no IN_CLOSE_WRITE has followed, or zero
	arrived bool      // IN_MOVED_TO is to come with that
	waited  uint8     // rounds that its move has waited for that

	busy  int // local calls that are changing it
	calls int // local calls that have begun
}

// seen is the state of an inode that its watchers know.
type seen struct {
	mode, uid, gid      uint32
	size                uint64
	atime, mtime, ctime honeyant.Time
	writing             bool // see Source.Writing
	foreign             uint64
}

func (t *Tracker) see(a *honeyant.Attr) seen {
	s := seen{mode: a.Mode, uid: a.UID, gid: a.GID, size: a.Size, atime: a.Atime, mtime: a.Mtime, ctime: a.Ctime}
	s.foreign, s.writing = t.o.Source.Writing(a.Ino)
	return s
}

func (s *seen) is(kind uint32) bool { return s.mode&honeyant.ModeType == kind }

// wanted returns the events that somebody waits for.
func (n *node) wanted() uint32 {
	if n.dir == nil {
		return n.watch.Mask
	}
	return n.watch.Mask | n.dir.watch.Mask&contents
}

// node returns an inode's node, and makes it if necessary. mu is held.
func (t *Tracker) node(ino honeyant.Ino, since time.Time) *node {
	n := t.nodes[ino]
	if n == nil {
		n = &node{ino: ino, since: since}
		t.nodes[ino] = n
	}
	return n
}

// watch sets an inode's watch. mu is held.
func (t *Tracker) watch(ino honeyant.Ino, w Watch, since time.Time) {
	n := t.node(ino, since)
	if n.watch.Mask == 0 {
		t.size++
	}
	differs := n.watch.Mask != w.Mask || n.watch.OnlyMoves != w.OnlyMoves
	if differs && n.since.IsZero() {
		n.since = since
	}
	if n.watch = w; differs || n.names != nil && n.names.full { // it may fit now
		t.soil(n)
	}
}

// unwatch ends an inode's own watch. mu is held.
func (t *Tracker) unwatch(n *node) {
	t.dropNames(n)
	n.watch, n.names = Watch{}, nil
	t.size--
	t.release(n)
}

// release forgets a node that is neither watched nor in a watched directory. mu is held.
func (t *Tracker) release(n *node) {
	if n.watch.Mask == 0 && n.dir == nil && t.nodes[n.ino] == n {
		delete(t.nodes, n.ino)
		delete(t.dirty, n)
		delete(t.later, n)
	}
}

// check reads an inode, and raises the events for what has changed.
func (t *Tracker) check(ctx context.Context, n *node) {
	if !t.read(ctx, n) {
		return
	}
	if t.flush(ctx, n) && t.closed(ctx, n) {
		t.flush(ctx, n)
	}
	t.list(ctx, n)
}

// read updates a node. If that fails, or no lease covers the result, the node stays dirty.
func (t *Tracker) read(ctx context.Context, n *node) (ok bool) {
	t.mu.Lock()
	delete(t.dirty, n) // first, so that no recall is lost
	dir, name, calls, followed, gone := n.dir, n.name, n.calls, t.nodes[n.ino] == n, n.gone
	t.mu.Unlock()
	if !followed || gone {
		return followed
	}
	var a honeyant.Attr
	var err error
	if dir != nil { // the volume then reads ahead in the directory
		a, err = t.o.Source.Lookup(ctx, dir.ino, name)
	}
	astray := dir != nil && leadsElsewhere(&a, err, n.ino)
	if a.Ino != n.ino {
		a, err = t.o.Source.GetAttr(ctx, n.ino)
	}
	gone = isGone(&a, err)
	now, leased := t.see(&a), err == nil && t.o.Source.Leased(&a)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case n.busy > 0 || n.calls != calls || err != nil && !gone:
		t.soil(n)
		return false
	case gone:
		t.bury(n)
	default:
		n.astray, n.moved = astray, n.moved || astray
		if t.compare(n, now); !leased {
			t.soil(n)
		}
	}
	return true
}

func isGone(a *honeyant.Attr, err error) bool {
	if err == nil {
		return a.Nlink == 0
	}
	return honeyant.KindOf(err) == honeyant.Stale || honeyant.KindOf(err) == honeyant.NotExist
}

// leadsElsewhere reports whether a lookup shows that its name does not lead to ino.
func leadsElsewhere(a *honeyant.Attr, err error, ino honeyant.Ino) bool {
	return a.Ino != ino && (err == nil || isGone(a, err))
}

// bury notes that an inode is deleted. mu is held.
func (t *Tracker) bury(n *node) {
	t.dropNames(n)
	n.gone, n.names, n.pending, n.written = true, nil, 0, time.Time{}
	if n.watch.Mask != 0 && n.known { // an echo needs its type
		n.pending = unix.IN_DELETE_SELF
	}
}

// compare notes the events that lead to an inode's new state. mu is held.
func (t *Tracker) compare(n *node, now seen) {
	was := n.seen
	differs := now.size != was.size || now.mtime != was.mtime
	modified, attrib := false, false
	switch {
	case n.fresh:
		modified, n.written = now.size > 0, time.Now()
	case !n.known: // a write sets both times
		modified = now.mtime == now.ctime && !now.writing && t.isNews(now.ctime, n.since, t.own.inode(n.ino))
	case now.writing || was.writing:
		modified = differs && now.writing == was.writing && now.foreign != was.foreign
	default:
		// The file's own watch hears of a rename only this way.
		modified, attrib = differs, !differs && now.ctime != was.ctime && !now.is(honeyant.ModeDir) && (!n.moved || n.watch.Mask != 0)
	}
	if n.known && !n.fresh {
		attrib = attrib || now.mode != was.mode || now.uid != was.uid || now.gid != was.gid || now.atime != was.atime
	}
	if modified && now.is(honeyant.ModeFile) {
		n.pending, n.written = n.pending|unix.IN_MODIFY, time.Now()
	}
	if attrib {
		n.pending |= unix.IN_ATTRIB
	}
	n.seen, n.known, n.fresh, n.moved = now, true, false, false
	if n.names == nil && n.watch.Mask != 0 && now.is(honeyant.ModeDir) {
		n.names = &names{busy: map[string]int{}}
	}
}

// flush raises a node's pending events, and reports whether none is left.
func (t *Tracker) flush(ctx context.Context, n *node) bool {
	if t.waitsForName(ctx, n) {
		return false
	}
	for _, mask := range []uint32{unix.IN_MODIFY, unix.IN_ATTRIB, unix.IN_CLOSE_WRITE, unix.IN_DELETE_SELF} {
		t.mu.Lock()
		e := Event{Mask: mask, Ino: n.ino, Mode: n.mode}
		if n.dir != nil {
			e.Dir, e.Name = n.dir.ino, n.name
		}
		due := n.pending&mask&(n.wanted()|unix.IN_DELETE_SELF) != 0 // a deletion raises IN_ATTRIB too
		n.pending &^= mask
		t.mu.Unlock()
		if due && !t.raise(ctx, e, &n.tries) {
			t.mu.Lock()
			n.pending |= mask
			t.soil(n)
			t.mu.Unlock()
			return false
		}
	}
	return true
}

// closed notes IN_CLOSE_WRITE once no other machine has a written file open, and reports whether it
// did. Programs take that event to mean that the file is complete, so it must not come early.
func (t *Tracker) closed(ctx context.Context, n *node) bool {
	t.mu.Lock()
	// A local writer raises the event itself.
	if !n.is(honeyant.ModeFile) || n.writing || n.wanted()&unix.IN_CLOSE_WRITE == 0 && !n.arrived || time.Since(n.written) > askFor {
		n.written = time.Time{}
	}
	written, mtime := n.written, n.mtime
	t.mu.Unlock()
	if written.IsZero() {
		return false
	}
	alone := t.o.Source.Alone(ctx, n.ino) && t.read(ctx, n)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.nodes[n.ino] != n:
	case alone && n.written == written && n.mtime == mtime:
		if n.arrived && n.dir != nil && !n.astray {
			t.enqueue(Event{Mask: unix.IN_MOVE, Dir: n.dir.ino, Name: movedFrom, ToDir: n.dir.ino, To: n.name, Ino: n.ino, Mode: n.mode})
		}
		n.pending, n.written, n.arrived = n.pending|unix.IN_CLOSE_WRITE, time.Time{}, false
		return true
	case n.pending != 0: // it has changed again
		t.soil(n)
	default:
		t.later[n] = time.Now().Add(min(time.Since(written)/4, askMost))
	}
	return false
}
