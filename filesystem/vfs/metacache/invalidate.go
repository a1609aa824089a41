package metacache

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// An InvalidateFunc drops the names and attributes of inos from a cache outside the volume, such as
// the kernel's. nil means all inodes. For a commit of written bytes it is called afterwards, and
// only if the visible attributes changed.
//
// It is called without locks, from many goroutines. It must return only when the dropped values are
// out of use, because recalls are acknowledged and changes are sent right after it.
type InvalidateFunc func(ctx context.Context, inos []honeyant.Ino, why Cause)

// Cause is why cached metadata are invalidated.
type Cause int

const (
	// ChangedRemotely means that someone else wants the inode or has changed it.
	ChangedRemotely Cause = iota
	// ChangedLocally means that a call through the cache's own front end (see Watch) changed the
	// inode under an exclusive lease. ctx is that call's. Nobody else has seen the change.
	ChangedLocally
	// Evicted means that the volume dropped an inode that was not used recently.
	Evicted
	// Expired means that all leases have ended without a recall. The leader may be waiting for the
	// invalidation, so that must not ask it anything.
	Expired
)

// callerKey is the context key for the calling front end, identified by its InvalidateFunc.
type callerKey struct{}

// watchers are the front ends that cache metadata. It is safe for concurrent use.
type watchers struct {
	mu  sync.Mutex // held while all is replaced
	all atomic.Pointer[[]*InvalidateFunc]
}

// Watch registers watcher to be called when cached metadata becomes invalid. through marks a
// context as belonging to the watcher's own front end. stop unregisters the watcher.
func (ws *watchers) Watch(watcher InvalidateFunc) (through func(context.Context) context.Context, stop func()) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	var all []*InvalidateFunc
	if old := ws.all.Load(); old != nil {
		all = append(all, *old...)
	}
	mine := &watcher
	all = append(all, mine)
	ws.all.Store(&all)
	through = func(ctx context.Context) context.Context { return context.WithValue(ctx, callerKey{}, mine) }
	return through, func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		var rest []*InvalidateFunc
		for _, k := range *ws.all.Load() {
			if k != mine {
				rest = append(rest, k)
			}
		}
		ws.all.Store(&rest)
	}
}

// watched reports whether any front end caches metadata.
func (ws *watchers) watched() bool {
	all := ws.all.Load()
	return all != nil && len(*all) > 0
}

// Invalidate drops inodes from the caches of all front ends. nil means all inodes.
func (ws *watchers) Invalidate(inos []honeyant.Ino, why Cause) {
	if all := ws.all.Load(); all != nil {
		for _, k := range *all {
			(*k)(context.Background(), inos, why)
		}
	}
}

// expire empties the caches of all front ends side by side: a new leader does not wait long.
func (ws *watchers) expire() {
	all := ws.all.Load()
	if all == nil {
		return
	}
	var drops sync.WaitGroup
	for _, k := range *all {
		drops.Go(func() { (*k)(context.Background(), nil, Expired) })
	}
	drops.Wait()
}

// invalidateChange is Invalidate for the inodes that the call of ctx has changed. The front end
// that made the call gets only own, as ChangedLocally.
func (ws *watchers) invalidateChange(ctx context.Context, inos, own []honeyant.Ino) {
	all := ws.all.Load()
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

// invalidateTouched is invalidateChange for a change made under an exclusive lease. The caller's
// own kernel already knows about deleted inodes.
func (ws *watchers) invalidateTouched(ctx context.Context, changed []keys.Touched) {
	if len(changed) == 0 {
		return
	}
	inos := make([]honeyant.Ino, 0, len(changed))
	there := make([]honeyant.Ino, 0, len(changed))
	for _, t := range changed {
		if t.Changed {
			inos = append(inos, t.Ino)
		}
		if t.Changed && t.Version != 0 {
			there = append(there, t.Ino)
		}
	}
	ws.invalidateChange(ctx, inos, there)
}

// invalidateWritten is invalidateChange for a write. The caller's own kernel already knows about
// it, unless back is set: writing back pages does not raise the kernel inode's attr_version.
func (ws *watchers) invalidateWritten(ctx context.Context, ino honeyant.Ino, back bool) {
	inos := []honeyant.Ino{ino}
	var own []honeyant.Ino
	if back {
		own = inos
	}
	ws.invalidateChange(ctx, inos, own)
}

// inodesOfRecall lists the inodes of a recall.
func inodesOfRecall(files []lease.OpenFile) []honeyant.Ino {
	inos := make([]honeyant.Ino, len(files))
	for i, f := range files {
		inos[i] = f.Ino
	}
	return inos
}

// InvalidateWritten invalidates a file that the call of ctx has written. back means that the kernel
// wrote back its own pages.
func (ws *watchers) InvalidateWritten(ctx context.Context, ino honeyant.Ino, back bool) {
	if ws.watched() {
		ws.invalidateWritten(ctx, ino, back)
	}
}
