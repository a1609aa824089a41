package vfs

// Only the leader knows which locks of an expired session another machine has taken. Until it has
// told the next session, programs go on as during the silence, and nothing leaves the machine. All
// that relied on a lost lock is fenced before that session is used, or named in the ledger (V16).
// test/model/heir.pml has the steps.

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// replayKnown is a silence after which the leader still knows what a sync log's replay has done.
const replayKnown = 10 * time.Minute

// begin does what needs no other session.
func (e *expiry) begin() {
	v, owner := e.v, lockSession{e.v.client, e.s}
	e.locks, e.kept, e.written = v.locks.Of(owner), v.locks.Files(owner), v.locks.Written(owner)
	inherited := v.lockedPages.inheritedFiles()
	v.markStale(inherited)
	if !e.mayKeepLocks() || len(inherited) > 0 {
		e.loseLocks(e.keptFiles())
		e.forgetLost()
	} else if m, ok := e.s.Meta.(interface{ Silence() time.Duration }); ok && m.Silence() < replayKnown {
		v.state.SparePasses()
	}
	if !e.carries() {
		e.loseAll()
		return
	}
	if len(e.kept) == 0 {
		e.loseLocked()
	}
	v.writer.logs.endAll()
	v.writer.makeOverdue()
}

// carries reports whether the next session can store the changes.
func (e *expiry) carries() bool { return e.s.Expired() && e.v.o.late() }

func (e *expiry) mayKeepLocks() bool {
	return len(e.kept) > 0 && e.carries() && e.s.Exclusive && e.v.o.OnFenced != nil
}

func (e *expiry) keptFiles() []honeyant.Ino { return slices.Sorted(maps.Keys(e.kept)) }

// loseLocks fences the programs that have locks on the files, and their mapped pages.
func (e *expiry) loseLocks(inos []honeyant.Ino) {
	now, locks := map[honeyant.Ino]bool{}, map[honeyant.Ino]filelock.List{}
	for _, ino := range inos {
		delete(e.kept, ino)
		now[ino], e.lost[ino] = true, true
		if len(e.locks[ino]) > 0 {
			locks[ino] = e.locks[ino]
		}
	}
	stale := slices.DeleteFunc(slices.Clone(e.written), func(ino honeyant.Ino) bool { return !now[ino] })
	e.v.markStale(stale) // before the era changes, so that each write checks them
	e.unclaimed = append(e.unclaimed, e.v.loseLocks(locks, 0)...)
}

// forgetLost takes the locks that the holder still has out of the table and the ledger. Their
// programs must be fenced by now.
func (e *expiry) forgetLost() {
	v := e.v
	v.locks.Abandon(lockSession{v.client, e.holder})
	for _, ino := range e.unclaimed { // their descriptors may be in a handover between two daemons
		v.locks.Forfeit(ino, e.locks[ino])
	}
	for ino := range e.locks {
		if e.lost[ino] {
			v.inodes.forgetLocks(ino)
		}
	}
	for _, ino := range e.unclaimed { // no fenced File tells their owners
		v.writer.tellLostLock(ino, e.cause())
	}
	e.unclaimed = nil
}

// inheritLocks has the leader move the locks that nobody took to the next session, and fences what
// relied on the others.
func (e *expiry) inheritLocks(ctx context.Context, next *session.Session) error {
	v := e.v
	var asked, lost []honeyant.Ino
	for _, ino := range e.keptFiles() {
		if len(e.locks[ino]) > 0 && !v.inodes.isOpen(ino) { // no close would ever release it
			lost = append(lost, ino)
		} else {
			asked = append(asked, ino)
		}
	}
	for len(asked) > 0 {
		some := asked[:min(len(asked), meta.MaxInherited)]
		r, err := meta.Do(ctx, next.Meta, &meta.InheritLocks{Volume: v.o.Volume, From: e.holder.Meta.ID(), Inos: some})
		if err != nil {
			e.loseLocks(e.keptFiles()) // so that a lasting error does not keep the mounts waiting
			return err
		}
		for n, ino := range some[:r.Decided] {
			if r.Kept&(1<<n) == 0 {
				lost = append(lost, ino)
			}
		}
		asked = asked[r.Decided:]
	}
	e.loseLocks(lost)
	return visit(ctx, e.spread(), meta.MaxSlots/2, func(ctx context.Context, ino honeyant.Ino) error {
		_, err := meta.Do(ctx, next.Meta, &meta.SwapLocks{Volume: v.o.Volume, Ino: ino})
		return err
	})
}

// passLocks notes that the next session has the locks that are kept.
func (e *expiry) passLocks(next *session.Session) {
	kept := e.keptFiles()
	e.v.locks.Pass(kept, lockSession{e.v.client, next})
	e.v.passedLocks.Store(&kept)
	e.forgetLost()
	e.holder = next
}

// spread fences all that follows from the losses so far. It returns the files whose locks that has
// cost: a fenced program must keep nobody waiting, and a holder whose writes are gone must stop.
func (e *expiry) spread() (spoiled []honeyant.Ino) {
	followers := fence.Followers{}
	for before := -1; ; {
		e.loseLocked()
		changes := e.fencedChanges(followers)
		for _, c := range changes {
			if c.Writes {
				e.v.fences.AddFollowers(followers, c.Authors, e.writers(c.Ino) > 0)
			}
		}
		more := e.spoiledBy(changes)
		if len(more) == 0 && len(changes) == before {
			e.v.fences.Warn(followers)
			return spoiled
		}
		e.loseLocks(more)
		spoiled = append(spoiled, more...)
		before = len(changes)
	}
}

// fencedChanges lists the fenced records, and the buffered bytes that go aside.
func (e *expiry) fencedChanges(followers fence.Followers) []metacache.FencedChange {
	all, files := e.v.state.SpreadFence(followers), maps.Clone(e.aside)
	for _, c := range all {
		files[c.Ino] = true
	}
	for _, in := range e.v.inodes.written() {
		if files[in.ino] {
			in.mu.Lock()
			all = append(all, metacache.FencedChange{Ino: in.ino, Authors: in.authors, Writes: in.attr.Nlink > 0})
			in.mu.Unlock()
		}
	}
	return all
}

// spoiledBy returns the kept files whose locks cannot stay once the changes are set aside.
func (e *expiry) spoiledBy(changes []metacache.FencedChange) []honeyant.Ino {
	spoiled := map[honeyant.Ino]bool{}
	for _, c := range changes {
		locked, many, unknown := c.Authors.Locks()
		if many || unknown && (c.Ino == 0 || e.v.unknownHolders.Load()) {
			return e.keptFiles()
		}
		for _, ino := range append(locked, c.Ino) {
			spoiled[ino] = true
		}
	}
	return slices.DeleteFunc(e.keptFiles(), func(ino honeyant.Ino) bool { return !spoiled[ino] && !e.v.fences.Spoils(ino) })
}

// loseLocked fences the changes of the files whose locks are lost, and those made under these
// locks. Mapped pages name no author, so the programs that have the file open stand for it.
func (e *expiry) loseLocked() {
	relied, clearWriters := e.v.fences.Relied(e.lost), e.v.fences.ClearWriters()
	e.lose(func(ino honeyant.Ino, o metacache.Origin) bool {
		if _, fencedWriter := e.v.fences.OnFile(ino); fencedWriter || e.lost[ino] {
			return true
		}
		if n := e.writers(ino); n > 0 && e.mayBeMapped(ino) && n == clearWriters(ino) {
			return relied(o.Authors.Known())
		}
		return relied(o.Authors)
	})
}

// writers counts the Files that can write to a file.
func (e *expiry) writers(ino honeyant.Ino) int {
	in, done := e.v.inodes.peekLocked(ino)
	defer done()
	if in == nil {
		return 0
	}
	return int(in.writers.Load())
}

func (e *expiry) mayBeMapped(ino honeyant.Ino) bool {
	in, done := e.v.inodes.peekLocked(ino)
	defer done()
	return in != nil && (e.kept[ino] || in.mapped.Load() || in.guarded.Load())
}
