package metacache

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// Once a lease is back at the leader, other machines see the inode as the leader has it. So local
// changes stop first. Then the written bytes, the journal, the opens and the locks go to the
// leader, and only then the lease (V12).

// returner gives exclusive leases back: when they are recalled, lost or unused.
type returner struct {
	o        *Options
	journal  *journal
	held     *heldInodes
	cache    *cache
	watchers *watchers
	usage    *usage

	mu *syncx.SpinMutex // the State's lock; guards writebacks, unused and deleted
	// writebacks has the inodes that were dropped for a change at the leader while they had bytes
	// in flight. The leader still counts them as held. Each function reports whether that writeback
	// has ended.
	writebacks map[honeyant.Ino]func() bool
	unused     unusedLeases
	deleted    map[*session.Session][]honeyant.Ino // leases that wait for gatherDeleted

	recalls atomic.Uint64 // inodes that the leader recalled
}

// startReturn returns leases in the background, because others want them or they cannot be kept.
func (rt *returner) startReturn(s *session.Session, files []lease.OpenFile) {
	var inos []honeyant.Ino
	for _, f := range files {
		if f.Volume == rt.o.Volume {
			inos = append(inos, f.Ino)
		}
	}
	rt.mu.Lock()
	changed := false
	keep := rt.held.onlyRead(inos)
	for _, ino := range inos {
		rt.leave(ino)
		changed = changed || rt.journal.pending[ino] > 0
	}
	rt.mu.Unlock()
	rt.o.Start(func() {
		began := time.Now()
		ready, waiting := rt.splitWaiting(inos)
		if len(waiting) > 0 {
			rt.o.Start(func() { rt.finishReturn(s, waiting, keep, false, began) })
			changed = false
		}
		rt.finishReturn(s, ready, keep, changed, began)
	})
}

// splitWaiting commits the files' bytes, and sets those apart that wait for their stores. The other
// leases go back without them.
func (rt *returner) splitWaiting(inos []honeyant.Ino) (ready, waiting []honeyant.Ino) {
	if len(inos) < 2 || rt.o.HeldUp == nil {
		return inos, nil
	}
	ctx, cancel := context.WithTimeoutCause(rt.o.Context, rt.o.Deadline, session.ErrDeadline)
	defer cancel()
	rt.o.Files.StartWritebacks(inos)
	for _, ino := range inos {
		if rt.o.HeldUp(ctx, ino) {
			waiting = append(waiting, ino)
		} else {
			ready = append(ready, ino)
		}
	}
	return ready, waiting
}

// finishReturn returns leases whose local changes have stopped. With changed, the time since began
// is a sample of how long a hand-over takes.
func (rt *returner) finishReturn(s *session.Session, inos []honeyant.Ino, keep, changed bool, began time.Time) {
	left := rt.flushAndReturn(s, inos, keep)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if changed {
		rt.usage.handOver += (time.Since(began) - rt.usage.handOver) / 8
	}
	rt.held.clearReturning(left)
}

// ReturnTrees ends the local changes in the matching trees, and starts to return their leases.
func (rt *returner) ReturnTrees(s *session.Session, match func(honeyant.TreeID) bool) {
	var files []lease.OpenFile
	rt.mu.Lock()
	rt.held.shadow.Inodes(func(ino honeyant.Ino) {
		if i, _ := rt.held.shadow.Inode(rt.o.Volume, ino); rt.held.owner == s && match(i.Attr.Tree) {
			rt.held.shadow.Leave(ino) // at once: a directory could get more files meanwhile
			files = append(files, lease.OpenFile{Volume: rt.o.Volume, Ino: ino})
		}
	})
	rt.mu.Unlock()
	if len(files) > 0 {
		rt.startReturn(s, files)
	}
}

// flushAndReturn returns leases in an order that never shows others half of a change (V12). The
// caller has stopped local changes (Leave). It then commits written bytes to the journal, flushes
// the journal, registers open files at the leader, and only then returns the leases. Its result is
// the inodes that are marked as returning. With keep, it asks for shared leases in exchange.
func (rt *returner) flushAndReturn(s *session.Session, inos []honeyant.Ino, keep bool) []honeyant.Ino {
	ctx, cancel := context.WithTimeoutCause(rt.o.Context, rt.o.Deadline, session.ErrDeadline)
	defer cancel()
	rt.o.Files.StartWritebacks(inos)
	rt.commit(ctx, inos)
	idle, used := rt.idleChildren(s, inos)
	fresh := rt.freshFiles(s, used)
	rt.commit(ctx, fresh)
	inos = slices.Concat(inos, idle, fresh)
	rt.journal.StartFlush()
	// Invalidate during the flush, so that the final invalidation has little to do.
	rt.watchers.Invalidate(inos, Evicted)
	rt.unlistLogs(ctx, inos)
	ctx, end := session.Patient(rt.o.Context)
	defer end()
	var staged []honeyant.Attr
	for dropped := false; !dropped; {
		if err := rt.journal.Flush(ctx); err != nil {
			return inos // the volume is closed
		}
		for _, ino := range inos { // their leases will no longer stand for the opens
			if err := rt.o.Files.Register(ctx, ino); err != nil {
				rt.o.Log.Warn("cannot register an open file", "inode", uint64(ino), "error", err)
			}
		}
		staged, dropped = rt.drop(s, inos, keep)
	}
	rt.watchers.Invalidate(inos, ChangedRemotely)
	granted := rt.exchangeLeases(s, inos, staged)
	rt.cache.unstage(s, inos, staged, granted)
	return inos
}

// drop is holdings.drop for leases that are returned next. With keep, it stages their state in the
// cache. See cache.handOver for the replies in flight.
func (rt *returner) drop(s *session.Session, inos []honeyant.Ino, keep bool) (staged []honeyant.Attr, dropped bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	var kept []keptInode
	if keep && rt.held.owner == s {
		kept = rt.held.copyState(inos)
	}
	if !rt.held.drop(s, inos) {
		return nil, false
	}
	for _, ino := range inos {
		rt.held.unreturned[ino]++
	}
	rt.cache.dropAll(inos)
	rt.cache.noteReleased(inos)
	return rt.cache.stage(s, kept), true
}

// unlistLogs ends the sync logs of files whose leases are returned. Otherwise other machines would
// wait for a replay. This volume could take the lease again during that wait, and so keep them out
// for ever.
func (rt *returner) unlistLogs(ctx context.Context, inos []honeyant.Ino) {
	if rt.o.UnlistLogs == nil {
		return
	}
	rt.mu.Lock()
	// A file with many extents loses its state at each commit, and should keep its log then.
	held := slices.DeleteFunc(slices.Clone(inos), func(ino honeyant.Ino) bool { return !rt.held.shadow.Has(ino) })
	rt.mu.Unlock()
	rt.o.UnlistLogs(ctx, held)
}

// mostCommitting bounds the files for which one return waits at a time.
const mostCommitting = 64

// commit works on open files side by side. Each may wait for a write that is under way, so the
// round trips of busy logs would otherwise add up.
func (rt *returner) commit(ctx context.Context, inos []honeyant.Ino) {
	one := func(ino honeyant.Ino) {
		if err := rt.o.Files.Commit(ctx, ino); err != nil {
			rt.o.Log.Warn("cannot commit a recalled file", "inode", uint64(ino), "error", err)
		}
	}
	var open errgroup.Group
	open.SetLimit(mostCommitting)
	for _, ino := range inos {
		if len(inos) > 1 && rt.o.Files.IsOpen(ino) {
			open.Go(func() error {
				one(ino)
				return nil
			})
		} else {
			one(ino)
		}
	}
	_ = open.Wait() // it has logged its errors
}

// idleChildren lists the held files in recalled directories, and marks the unused ones as
// returning. They will probably be wanted next, and each would need its own recall.
func (rt *returner) idleChildren(s *session.Session, inos []honeyant.Ino) (idle, used []honeyant.Ino) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.held.owner != s {
		return nil, nil
	}
	for _, dir := range inos {
		rt.held.shadow.Children(dir, func(child honeyant.Ino, isDir bool) {
			switch {
			case isDir || !rt.held.shadow.Holds(child):
			case rt.o.Files.InUse(child):
				used = append(used, child)
			default:
				rt.leave(child)
				idle = append(idle, child)
			}
		})
	}
	return idle, used
}

// freshFiles marks the files as returning whose bytes can go in their directory's flush, and lists
// them. A machine that looks for a new file then waits for one commit.
func (rt *returner) freshFiles(s *session.Session, used []honeyant.Ino) (fresh []honeyant.Ino) {
	if len(used) == 0 || rt.o.NeedNoUpload == nil {
		return nil
	}
	used = rt.o.NeedNoUpload(used)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, ino := range used {
		if rt.held.owner == s && rt.held.shadow.Holds(ino) {
			rt.leave(ino)
			fresh = append(fresh, ino)
		}
	}
	return fresh
}

// leave ends the local changes of an inode, and marks it as returning. mu is held.
func (rt *returner) leave(ino honeyant.Ino) {
	rt.held.shadow.Leave(ino)
	rt.held.returning[ino]++
}

// returnLeasesAsync calls returnLeases and then after, for the flusher or an eviction that it may
// wait for. If programs hold locks on the files, it uses another goroutine: the locks must be sent
// to the leader first, which needs a flush.
func (rt *returner) returnLeasesAsync(s *session.Session, inos []honeyant.Ino, after func()) {
	do := func() { rt.returnLeases(s, inos); after() }
	if !rt.o.Files.HasLocks(inos) || !rt.o.Start(do) {
		do()
	}
}

// returnLeases gives leases back to the leader.
func (rt *returner) returnLeases(s *session.Session, inos []honeyant.Ino) {
	rt.exchangeLeases(s, inos, nil)
}

// exchangeLeases is returnLeases, but asks for shared leases on the inodes in keep. It reports
// which were granted.
func (rt *returner) exchangeLeases(s *session.Session, inos []honeyant.Ino, keep []honeyant.Attr) (held meta.Held) {
	if len(inos) == 0 || !s.Exclusive {
		return held
	}
	rt.o.Files.ReturnLocks(rt.o.Context, inos)
	files := make([]lease.OpenFile, len(inos))
	for i, ino := range inos {
		files[i] = lease.OpenFile{Volume: rt.o.Volume, Ino: ino}
	}
	ctx, cancel := context.WithTimeoutCause(rt.o.Context, rt.o.Deadline, session.ErrDeadline)
	defer cancel()
	for backoff := wait.Backoff(20 * time.Millisecond); ; {
		var err error
		if d, ok := s.Leases.(downgrader); ok && len(keep) > 0 {
			held, err = d.Downgrade(ctx, files, keep)
		} else {
			err = s.Leases.Return(ctx, files)
		}
		if err == nil || s.Over() {
			return held
		}
		if backoff.Wait(ctx) != nil {
			rt.mu.Lock()
			defer rt.mu.Unlock()
			rt.noteUnused(s, inos) // retry later; the leader revokes them if others want them first
			return meta.Held{}
		}
	}
}

// Closed is called when the inode's last File on this volume is closed. It returns the lease on an
// unlinked inode.
func (rt *returner) Closed(ino honeyant.Ino) {
	rt.mu.Lock()
	unlinked := rt.held.shadow.Unlinked(ino)
	s := rt.held.owner
	rt.mu.Unlock()
	if unlinked && s != nil {
		rt.startReturn(s, []lease.OpenFile{{Volume: rt.o.Volume, Ino: ino}})
	}
}

// startPending starts the writebacks of inodes that are about to be dropped, and records them.
// Until they are committed, a new leader must also count the inodes as held.
func (rt *returner) startPending(inos []honeyant.Ino) {
	for _, ino := range inos {
		ended := rt.o.Files.StartWriteback(ino)
		rt.mu.Lock()
		maps.DeleteFunc(rt.writebacks, func(_ honeyant.Ino, ended func() bool) bool { return ended() })
		if ended != nil {
			rt.writebacks[ino] = ended
		}
		rt.mu.Unlock()
	}
}

// unusedLeases are exclusive leases that the leader may list although this volume holds no state
// under them. They come from inodes that were dropped for a change at the leader, and from grants
// that could not be installed. They are returned after FlushInterval unless they are in use again:
// each one delays other machines, and the leader grants no more when there are too many.
type unusedLeases struct {
	inos      map[honeyant.Ino]struct{}
	scheduled bool // returnUnused is running
}

// noteUnused marks the leases on those of inos that are not held as unused. mu is held.
func (rt *returner) noteUnused(s *session.Session, inos []honeyant.Ino) {
	if rt.held.owner != s {
		return
	}
	for _, ino := range inos {
		if !rt.held.shadow.Has(ino) {
			rt.unused.inos[ino] = struct{}{}
		}
	}
	if len(rt.unused.inos) > 0 && !rt.unused.scheduled {
		rt.unused.scheduled = rt.o.Start(func() { rt.returnUnused(s) })
	}
}

// returnUnused returns the unused leases after FlushInterval, as if they were recalled: open files
// and uncommitted bytes go to the leader first.
func (rt *returner) returnUnused(s *session.Session) {
	if wait.For(rt.o.Context, rt.o.FlushInterval) != nil {
		return
	}
	var files []lease.OpenFile
	rt.mu.Lock()
	if rt.held.owner == s {
		for ino := range rt.unused.inos {
			if !rt.held.shadow.Has(ino) {
				files = append(files, lease.OpenFile{Volume: rt.o.Volume, Ino: ino})
			}
		}
		rt.unused = unusedLeases{inos: map[honeyant.Ino]struct{}{}}
	}
	rt.mu.Unlock()
	if len(files) > 0 {
		rt.startReturn(s, files)
	}
}
