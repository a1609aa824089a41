package inotify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// The limit is divided evenly among the users who watch, and each user's share among their
// processes. Anybody may use what is free. But when room is short, a watch is safe only if one of
// its users or processes is within their share.

const (
	// retryLarge is the least time between two attempts to follow a directory that did not fit.
	retryLarge = 10 * time.Second
	warnEvery  = 10 * time.Minute
	// Unfit waits this long for a search.
	searchDeadline = time.Second
)

// load is the room that watchers take.
type load map[Watcher]int

func (l load) charge(w Watch, room int) {
	for _, who := range w.By {
		l[who] += room
	}
}

// within reports whether a watcher of w stays within its share with more room.
func (l load) within(shares map[Watcher]int, w Watch, more int) bool {
	return slices.ContainsFunc(w.By, func(who Watcher) bool { return l[who]+more <= shares[who] })
}

func divide(limit int, watches Watches) map[Watcher]int {
	shares, processes := map[Watcher]int{}, map[uint32]int{}
	for _, w := range watches {
		for _, who := range w.By {
			if _, seen := shares[who]; !seen && who.Process != 0 {
				processes[who.User]++
			}
			shares[who] = 0
		}
	}
	for who := range shares {
		if shares[who] = limit / len(processes); who.Process != 0 {
			shares[who] /= processes[who.User]
		}
	}
	return shares
}

// weight is the room that a watched inode takes.
func (n *node) weight() int {
	if n.names == nil {
		return 1
	}
	return 1 + len(n.names.entries)
}

// admit follows the watches for which there is room, or can be made. mu is held.
func (t *Tracker) admit(since time.Time) {
	t.shares = divide(t.o.Limit, t.watches)
	count, pushed := load{}, false
	var fresh []honeyant.Ino
	for ino, w := range t.watches {
		if n := t.nodes[ino]; n == nil || n.watch.Mask == 0 {
			fresh = append(fresh, ino)
			continue
		}
		count.charge(w, 1)
		t.watch(ino, w, since)
	}
	for _, ino := range fresh {
		w, full := t.watches[ino], t.size >= t.o.Limit
		if full && !count.within(t.shares, w, 1) {
			t.crowded.Store(true)
			continue
		}
		pushed = pushed || full
		count.charge(w, 1)
		t.watch(ino, w, since)
	}
	if pushed {
		t.room(nil, 0)
	}
}

// room reports whether n, which may be nil, can have more names. For that it gives up the largest
// directories that are not safe, and then watches. If n is not safe either, only larger directories
// give way. mu is held.
func (t *Tracker) room(n *node, more int) bool {
	fits := func() bool { return t.size+more <= t.o.Limit }
	if fits() {
		return true
	}
	taken, least := load{}, 0
	var others []*node
	for _, m := range t.nodes {
		if m.watch.Mask != 0 {
			taken.charge(m.watch, m.weight())
			others = append(others, m)
		}
	}
	if n != nil {
		if taken.charge(n.watch, more); !taken.within(t.shares, n.watch, 0) {
			least = n.weight() + more
		}
	}
	others = slices.DeleteFunc(others, func(m *node) bool { return m == n || m.weight() <= least })
	slices.SortFunc(others, func(a, b *node) int { return cmp.Compare(b.weight(), a.weight()) })
	givesWay := func(m *node) bool { return !fits() && !taken.within(t.shares, m.watch, 0) }
	for _, m := range others {
		if m.weight() > 1 && givesWay(m) {
			taken.charge(m.watch, 1-m.weight())
			t.abandon(m)
		}
	}
	for _, m := range others {
		if least == 0 && givesWay(m) {
			taken.charge(m.watch, -m.weight())
			t.unwatch(m)
			t.crowded.Store(true)
		}
	}
	return fits()
}

// abandon gives up a directory that does not fit, until it changes. mu is held.
func (t *Tracker) abandon(n *node) {
	if n.since.IsZero() {
		n.since = time.Now().Add(-mostRest)
	}
	t.dropNames(n)
	n.names.full, n.names.retry = true, time.Now().Add(retryLarge)
	t.crowded.Store(true)
}

func (t *Tracker) warnCrowded() {
	if t.crowded.Swap(false) && time.Since(t.warned) >= warnEvery {
		t.warned = time.Now()
		t.o.Log.Warn("inotify: too many files are watched, so some changes from other machines raise no event; watch less, or raise memory", "limit", t.o.Limit)
	}
}

// Unfit lists the watched inodes whose events are missing for lack of room, the oldest first.
func (t *Tracker) Unfit(ctx context.Context) []honeyant.Ino {
	if len(t.unfit()) == 0 {
		return nil
	}
	// Their programs may have ended, which only a search shows.
	before, began := t.searches.Load(), time.Now()
	for t.Used(); t.searches.Load() == before && time.Since(began) < searchDeadline && ctx.Err() == nil; {
		time.Sleep(gather)
	}
	return slices.Sorted(slices.Values(t.unfit()))
}

func (t *Tracker) unfit() (inos []honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ino := range t.watches {
		if n := t.nodes[ino]; n == nil || n.watch.Mask == 0 || n.names != nil && n.names.full {
			inos = append(inos, ino)
		}
	}
	return inos
}
