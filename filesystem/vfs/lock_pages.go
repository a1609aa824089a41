package vfs

// An unlock returns before the mapped pages that were changed under the lock have left the kernel:
// a delegation keeps other machines out meanwhile. Those pages outlive both the session and the
// daemon, and no program need hold a lock by then, so no descriptor is fenced for them.
//
// Such a page is either stored before the leader frees the lock, or never (V16). So a daemon frees
// no inherited lock before it has reached the kernel's pages. And the pages of a lock that is lost
// are stale: their writeback is refused, and the file gets no new lock, until all are dropped.

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
)

// drainsAtOnce bounds the files whose stale pages are dropped concurrently.
const drainsAtOnce = 32

// lockedPages has the files whose mapped pages need more than a writeback. It is safe for
// concurrent use.
type lockedPages struct {
	mu sync.Mutex // guards what follows
	// inherited has the mappable files that an earlier daemon had locked, until resumed is closed.
	inherited map[honeyant.Ino]bool
	resumed   chan struct{}
	stale     map[honeyant.Ino]chan struct{} // closed when the pages are dropped
}

// inheritPages is due before the session can be found dead.
func (lc *lockCalls) inheritPages(left *handover.State) {
	p := &lc.lockedPages
	p.inherited = map[honeyant.Ino]bool{}
	p.resumed = make(chan struct{})
	p.stale = map[honeyant.Ino]chan struct{}{}
	mappable := left.Mappable()
	for _, ino := range slices.AppendSeq(slices.Clone(left.StalePages), maps.Keys(left.Locks.ByFile)) {
		if mappable[ino] {
			p.inherited[ino] = true
		}
	}
	if !lc.link.Current().Resumed() {
		lc.markStale(p.inheritedFiles())
	}
	lc.markStale(left.StalePages)
}

// reachPages ends the waits of awaitMounts.
func (p *lockedPages) reachPages() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.inherited != nil {
		p.inherited = nil
		close(p.resumed)
	}
}

// awaitMounts waits until the front ends can reach all pages of a file.
func (p *lockedPages) awaitMounts(ctx context.Context, ino honeyant.Ino) error {
	p.mu.Lock()
	inherited := p.inherited[ino]
	p.mu.Unlock()
	if !inherited {
		return nil
	}
	return awaitClosed(ctx, p.resumed)
}

// dropped returns a channel that is closed when a file's stale pages are gone. It is nil if there
// are none.
func (p *lockedPages) dropped(ino honeyant.Ino) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stale[ino]
}

// awaitDropped is due before a lock is requested. What its holder writes must not count as stale.
func (p *lockedPages) awaitDropped(ctx context.Context, ino honeyant.Ino) error {
	dropped := p.dropped(ino)
	if dropped == nil {
		return nil
	}
	return awaitClosed(ctx, dropped)
}

func awaitClosed(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// writeBack is locks.Options.WriteBack.
func (lc *lockCalls) writeBack(ctx context.Context, ino honeyant.Ino, compare bool) error {
	if err := lc.lockedPages.awaitMounts(ctx, ino); err != nil {
		return err
	}
	return lc.pages.writeBack(ctx, ino, compare)
}

// drainPages is locks.Options.BeforeResume. It returns when no page of a file is dirty or on its
// way here, and fails only when ctx ends.
func (lc *lockCalls) drainPages(ctx context.Context, ino honeyant.Ino) error {
	if err := lc.lockedPages.awaitMounts(ctx, ino); err != nil {
		return err
	}
	for {
		bounded, cancel := lc.o.within(ctx)
		err := lc.pages.drain(bounded, ino)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		lc.o.Log.Warn("the kernel has not yet given up the mapped pages of a file", "inode", uint64(ino), "error", err)
	}
}

// inheritedFiles lists the files whose pages are stale if the session ends now.
func (p *lockedPages) inheritedFiles() []honeyant.Ino {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.inherited))
}

// markStale refuses the files' mapped pages from now on, and has them dropped. It is due before the
// ledger forgets their locks.
func (lc *lockCalls) markStale(inos []honeyant.Ino) {
	p := &lc.lockedPages
	var added []honeyant.Ino
	p.mu.Lock()
	for _, ino := range inos {
		if p.stale[ino] == nil {
			p.stale[ino] = make(chan struct{})
			handover.To(lc.o.Ledger).StalePages(ino, true)
			added = append(added, ino)
		}
	}
	p.mu.Unlock()
	for first := range min(len(added), drainsAtOnce) {
		lc.bg.start(func() {
			for i := first; i < len(added); i += drainsAtOnce {
				lc.dropStale(added[i])
			}
		})
	}
}

func (lc *lockCalls) dropStale(ino honeyant.Ino) {
	if lc.drainPages(lc.bg.ctx, ino) != nil {
		return // the volume closes, and the next daemon finds the mark
	}
	p := &lc.lockedPages
	p.mu.Lock()
	defer p.mu.Unlock()
	handover.To(lc.o.Ledger).StalePages(ino, false)
	close(p.stale[ino])
	delete(p.stale, ino)
}
