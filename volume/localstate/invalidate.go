package localstate

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// An InvalidateFunc drops what is cached outside of the volume, as in a kernel: the names and
// attributes of these inodes, nil for all. It is told of a commit of written bytes only if that
// changes what may have been answered before (see volume), and then after it. It is called
// without locks, from many goroutines, and returns when nothing uses the dropped values any more:
// recalls are acknowledged, and own changes are sent, only after that.
type InvalidateFunc func(ctx context.Context, inos []honeyant.Ino, why Cause)

// Cause is why cached metadata are invalidated.
type Cause int

const (
	// ChangedRemotely: somebody else wants it, or has changed it.
	ChangedRemotely Cause = iota
	// ChangedLocally: a call made with ctx through the cache's own front end (see Watch) has
	// changed it, under an exclusive lease: nobody else has seen it.
	ChangedLocally
	// Evicted: the volume dropped what was not used recently.
	Evicted
)

// callerKey is the context key for the front end that makes a call, named by its InvalidateFunc.
type callerKey struct{}

// Watch calls watcher from now on when cached metadata become invalid. A call with a context from
// through is one of the watcher's own front end. stop ends it.
func (st *State) Watch(watcher InvalidateFunc) (through func(context.Context) context.Context, stop func()) {
	n := st.cache
	n.watchersMu.Lock()
	defer n.watchersMu.Unlock()
	var all []*InvalidateFunc
	if old := n.watchers.Load(); old != nil {
		all = append(all, *old...)
	}
	mine := &watcher
	all = append(all, mine)
	n.watchers.Store(&all)
	through = func(ctx context.Context) context.Context { return context.WithValue(ctx, callerKey{}, mine) }
	return through, func() {
		n.watchersMu.Lock()
		defer n.watchersMu.Unlock()
		var rest []*InvalidateFunc
		for _, k := range *n.watchers.Load() {
			if k != mine {
				rest = append(rest, k)
			}
		}
		n.watchers.Store(&rest)
	}
}

// watched reports whether anything is cached outside of the volume.
func (n *cache) watched() bool {
	all := n.watchers.Load()
	return all != nil && len(*all) > 0
}

// invalidate makes all caches outside of the volume drop inodes; nil: all.
func (n *cache) invalidate(inos []honeyant.Ino, why Cause) {
	if all := n.watchers.Load(); all != nil {
		for _, k := range *all {
			(*k)(context.Background(), inos, why)
		}
	}
}

// invalidateChange is invalidate for what a call with ctx has changed. The front end that made the
// call is told only of own, as its own changes.
func (n *cache) invalidateChange(ctx context.Context, inos, own []honeyant.Ino) {
	all := n.watchers.Load()
	if all == nil {
		return
	}
	from, _ := ctx.Value(callerKey{}).(*InvalidateFunc)
	for _, k := range *all {
		if k != from {
			(*k)(ctx, inos, ChangedRemotely)
		} else if len(own) > 0 {
			(*k)(ctx, own, ChangedLocally)
		}
	}
}

// invalidateTouched is invalidateChange for what a call with ctx has changed under an exclusive
// lease. What is gone its own kernel knows.
func (n *cache) invalidateTouched(ctx context.Context, changed []meta.Touched) {
	if len(changed) == 0 {
		return
	}
	inos := make([]honeyant.Ino, 0, 8)
	there := make([]honeyant.Ino, 0, 8)
	for _, t := range changed {
		if t.Changed {
			inos = append(inos, t.Ino)
		}
		if t.Changed && t.Version != 0 {
			there = append(there, t.Ino)
		}
	}
	n.invalidateChange(ctx, inos, there)
}

// invalidateWritten is invalidateChange for what a call with ctx has written: its own kernel knows,
// but for pages that are written back, which do not raise the inode's attr_version.
func (n *cache) invalidateWritten(ctx context.Context, ino honeyant.Ino, back bool) {
	inos, own := []honeyant.Ino{ino}, []honeyant.Ino(nil)
	if back {
		own = inos
	}
	n.invalidateChange(ctx, inos, own)
}

// inodesOfRecall lists the inodes of a recall.
func inodesOfRecall(files []meta.OpenFile) []honeyant.Ino {
	inos := make([]honeyant.Ino, len(files))
	for i, f := range files {
		inos[i] = f.Ino
	}
	return inos
}

// Invalidate makes all caches outside of the volume drop inodes.
func (st *State) Invalidate(inos []honeyant.Ino, why Cause) { st.cache.invalidate(inos, why) }

// InvalidateWritten does so for what a call with ctx has written to a file; back: the kernel has
// written back its own pages.
func (st *State) InvalidateWritten(ctx context.Context, ino honeyant.Ino, back bool) {
	if st.cache.watched() {
		st.cache.invalidateWritten(ctx, ino, back)
	}
}
