package inotify

import (
	"context"
	"hash/maphash"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

// The kernel raises the events of local calls itself. So each call that changes something tells the
// Tracker, which takes its result as known to the watchers.

const (
	// clockSlack is how far the clock that dated a change may differ from this machine's.
	clockSlack = 25 * time.Millisecond
	// localDeadline bounds a reading before or after a local call. It is mostly answered from
	// memory. If it fails, the change is reported a second time.
	localDeadline = time.Second
)

// ownChanges has the time of the last local change of inodes and names, by hash. It is kept even
// without watches, because they are found late.
type ownChanges struct {
	seed maphash.Seed
	at   [4096]atomic.Int64
}

func (o *ownChanges) inode(ino honeyant.Ino) *atomic.Int64 {
	return &o.at[int(ino%honeyant.Ino(len(o.at)))]
}

func (o *ownChanges) name(dir honeyant.Ino, name string) *atomic.Int64 {
	return o.inode(dir + honeyant.Ino(maphash.String(o.seed, name)))
}

// isNews reports whether a change dates from since or later, and from after the given local ones.
func (t *Tracker) isNews(changed honeyant.Time, since time.Time, own ...*atomic.Int64) bool {
	at := changed.Std()
	return !since.IsZero() && !at.Before(since) && !slices.ContainsFunc(own, func(last *atomic.Int64) bool {
		return !at.After(time.Unix(0, last.Load()).Add(clockSlack))
	})
}

// Touch notes a local write, or the creation of an inode.
func (t *Tracker) Touch(ino honeyant.Ino) { t.own.inode(ino).Store(time.Now().UnixNano()) }

// A Call is a local call in progress.
type Call struct {
	t     *Tracker
	ino   honeyant.Ino // the inode, or the directory of name
	name  string
	inode *node // if it is followed
	dir   *node
	names *names
}

// ChangeInode precedes a local call that may change an inode, or opens or closes it for writing.
func (t *Tracker) ChangeInode(ino honeyant.Ino) Call {
	t.Touch(ino)
	c := Call{t: t, ino: ino}
	if t.watching.Load() {
		c.inode = t.beginInode(ino)
	}
	return c
}

// ChangeName precedes a local call that may change a name.
func (t *Tracker) ChangeName(dir honeyant.Ino, name string) Call {
	t.Used()
	c := Call{t: t, ino: dir, name: name}
	if c.stamp(); !t.watching.Load() {
		return c
	}
	t.mu.Lock()
	if n := t.nodes[dir]; n != nil && n.names != nil {
		c.dir, c.names = n, n.names
		if c.names.busy[name]++; c.names.touched != nil {
			c.names.touched[name]++
		}
	}
	t.mu.Unlock()
	// The inode changes too, and may be watched alone. The kernel has just looked it up.
	ctx, cancel := context.WithTimeout(context.Background(), localDeadline)
	defer cancel()
	if a, err := t.o.Source.Lookup(ctx, dir, name); err == nil {
		c.inode = t.beginInode(a.Ino)
	}
	return c
}

func (c Call) stamp() {
	now := time.Now().UnixNano()
	if c.t.own.inode(c.ino).Store(now); c.name != "" {
		c.t.own.name(c.ino, c.name).Store(now)
	}
}

// beginInode first notes the changes from elsewhere, which would otherwise pass for the call's.
func (t *Tracker) beginInode(ino honeyant.Ino) *node {
	t.mu.Lock()
	n := t.nodes[ino]
	if n == nil {
		t.mu.Unlock()
		return nil
	}
	n.busy++
	n.calls++
	first, calls := n.busy == 1, n.calls
	t.mu.Unlock()
	if !first {
		return n
	}
	ctx, cancel := context.WithTimeout(context.Background(), localDeadline)
	defer cancel()
	if a, err := t.o.Source.GetAttr(ctx, ino); err == nil {
		now := t.see(&a)
		t.mu.Lock()
		defer t.mu.Unlock()
		if n.calls == calls && !n.gone {
			if t.compare(n, now); n.pending != 0 || !n.written.IsZero() {
				t.soil(n)
			}
		}
	}
	return n
}

// End follows the call. ok means that it succeeded.
func (c Call) End(ok bool) {
	if c.stamp(); c.dir == nil && c.inode == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), localDeadline)
	defer cancel()
	if c.dir != nil {
		c.endName(ctx, ok)
	}
	if c.inode != nil {
		c.t.endInode(ctx, c.inode)
	}
}

func (c Call) endName(ctx context.Context, ok bool) {
	t, d := c.t, c.names
	var a honeyant.Attr
	if ok {
		var err error
		a, err = t.o.Source.Lookup(ctx, c.ino, c.name)
		ok = err == nil || honeyant.KindOf(err) == honeyant.NotExist
	}
	var file *node
	t.mu.Lock()
	if d.busy[c.name]--; d.busy[c.name] == 0 {
		delete(d.busy, c.name)
	}
	switch e := (entry{a.Ino, a.Mode & honeyant.ModeType}); {
	case !ok || c.dir.names != d || d.entries == nil:
	case e.ino != 0 && t.size >= 2*t.o.Limit && !t.room(c.dir, 1):
		t.abandon(c.dir)
	default:
		if d.full { // names may wait for room
			t.soil(c.dir)
		}
		if t.setName(c.dir, c.name, e); e.ino != 0 {
			file = t.attach(c.dir, c.name, e)
		}
		if file != nil {
			file.busy++
			file.calls++
		}
	}
	t.mu.Unlock()
	if file != nil {
		t.endInode(ctx, file)
	}
}

// endInode takes an inode's state as known.
func (t *Tracker) endInode(ctx context.Context, n *node) {
	for {
		t.mu.Lock()
		calls, last := n.calls, n.busy == 1
		if !last {
			n.busy--
			n.calls++
		}
		t.mu.Unlock()
		if !last {
			return
		}
		a, err := t.o.Source.GetAttr(ctx, n.ino)
		now, leased := t.see(&a), err == nil && t.o.Source.Leased(&a)
		t.mu.Lock()
		if n.calls != calls && err == nil { // another call came meanwhile
			t.mu.Unlock()
			continue
		}
		n.busy--
		switch {
		case isGone(&a, err):
			t.bury(n)
			n.pending = 0
		case err == nil:
			n.seen, n.known = now, true
		}
		if !leased && !n.gone {
			t.soil(n)
		}
		t.mu.Unlock()
		return
	}
}
