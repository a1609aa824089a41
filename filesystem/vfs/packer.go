package vfs

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/worker"
)

// packer processes small writebacks. Those of held files share chunks: writebacks that arrive while
// a pack of their lane is being stored form the next pack, as in a group commit.
//
// One goroutine handles many writebacks, because each takes the journal's lock several times.
// Hundreds of goroutines would queue for that lock and delay the programs' changes. It is safe for
// concurrent use.
type packer struct {
	o         *Options
	bg        *background
	link      *session.Link
	state     *metacache.State
	admission *admission
	placer    *placer
	uploader  *uploader
	flusher   *flusher
	cache     *readcache.Cache // gets the stored packs

	mu        sync.Mutex // guards gathering, and the queue and the workers of each lane
	gathering int        // calls of gather, during which add starts no worker
}

// small reports whether the packer handles a writeback.
func (p *packer) small(w *writeback) bool {
	return w.bytes <= min(maxPacked, int64(p.uploader.packMax))
}

// dispatch starts a writeback's upload, which ends in uploadDone. It returns false if the volume is
// closed.
func (p *packer) dispatch(w *writeback) bool {
	if p.small(w) {
		return p.add(w)
	}
	return p.start(w)
}

// start uploads and commits a writeback without a pack. It returns false if the volume is closed.
func (p *packer) start(w *writeback) bool { return p.bg.start(func() { p.uploader.run(w) }) }

// add queues a writeback in its lane. It returns false if the volume is closed.
func (p *packer) add(w *writeback) bool {
	l := w.lane.Load()
	p.mu.Lock()
	if w.inline() && l.failing.Load() { // under the lock, or rescue could miss it
		p.mu.Unlock()
		return p.start(w)
	}
	l.queued = append(l.queued, w)
	begin := p.gathering == 0 && l.addPacker()
	p.mu.Unlock()
	if !begin || p.bg.start(func() { p.work(l) }) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l.packers--
	i := slices.Index(l.queued, w)
	if i < 0 {
		return true // another worker has it
	}
	l.queued = slices.Delete(l.queued, i, i+1)
	return false
}

// addPacker counts one more worker, and reports whether it may start. packer.mu is held.
func (l *lane) addPacker() bool {
	if l.packers == maxPacking {
		return false
	}
	l.packers++
	return true
}

// gather calls start, and then processes the writebacks that it has queued. Otherwise the first of
// them would leave in a pack of its own.
func (p *packer) gather(start func()) {
	p.mu.Lock()
	p.gathering++
	p.mu.Unlock()
	start()
	var begun []*lane
	p.mu.Lock()
	p.gathering--
	for _, l := range p.placer.lanes.all() {
		for range p.packsQueued(l) {
			if l.addPacker() {
				begun = append(begun, l)
			}
		}
	}
	p.mu.Unlock()
	for _, l := range begun {
		if !p.bg.start(func() { p.work(l) }) {
			p.work(l)
		}
	}
}

// earlyPack goes to all its stores at once, in one round trip. A larger one takes a chain of stores
// and three, and so makes a far line look slow.
const earlyPack = 255 << 10

// packSize keeps packs small only while that shortens a program's wait: a chain sends them once.
func (p *packer) packSize(l *lane) int64 {
	if l.line.Learning() {
		return min(earlyPack, int64(p.uploader.packMax))
	}
	return int64(p.uploader.packMax)
}

// packsQueued returns how many packs a lane's queue fills, up to maxPacking. p.mu is held.
func (p *packer) packsQueued(l *lane) (packs int) {
	most := p.packSize(l)
	var bytes int64
	for _, w := range l.queued {
		bytes += w.bytes
		if packs == 0 || bytes > most {
			packs, bytes = packs+1, w.bytes
		}
		if packs == maxPacking {
			break
		}
	}
	return packs
}

// requeue queues writebacks again that a worker had taken.
func (p *packer) requeue(list []*writeback) {
	if len(list) == 0 {
		return
	}
	p.gather(func() {
		for _, w := range list {
			if !p.add(w) {
				p.runAlone(w)
			}
		}
	})
}

// hurry takes the inode's writebacks out of the queue if more than a pack is ahead of them. A
// program that waits for one file then does not wait for another program's thousands.
func (p *packer) hurry(in *inode) {
	for _, l := range p.placer.lanes.all() {
		var ahead int64
		p.runAloneIf(l, func(w *writeback) bool {
			if w.in == in && ahead > int64(p.uploader.packMax) {
				return true
			}
			ahead += w.bytes
			return false
		})
	}
}

// rescue takes the writebacks that need no store out of the queue of a failing lane.
func (p *packer) rescue(l *lane) { p.runAloneIf(l, (*writeback).inline) }

// runAloneIf dequeues the writebacks that match, and runs each alone.
func (p *packer) runAloneIf(l *lane, match func(*writeback) bool) {
	var taken []*writeback
	p.mu.Lock()
	l.queued = slices.DeleteFunc(l.queued, func(w *writeback) bool {
		if !match(w) {
			return false
		}
		taken = append(taken, w)
		return true
	})
	p.mu.Unlock()
	for _, w := range taken {
		p.runAlone(w)
	}
}

// runAlone is start, but ends the writeback itself if the volume is closed.
func (p *packer) runAlone(w *writeback) {
	if !p.start(w) {
		p.uploader.run(w)
	}
}

// work processes writebacks until the lane's queue is empty.
func (p *packer) work(l *lane) {
	worker.GrowStack()
	for batch, alone := p.next(l); len(batch) > 0; batch, alone = p.next(l) {
		p.process(l, batch, alone)
	}
}

// next dequeues the oldest writebacks that fit into one chunk. alone is true if there is just one,
// and no other is queued or in progress. If the batch is empty, the worker must exit.
func (p *packer) next(l *lane) (batch []*writeback, alone bool) {
	most := p.packSize(l)
	p.mu.Lock()
	defer p.mu.Unlock()
	var bytes int64
	for _, w := range l.queued {
		if bytes += w.bytes; len(batch) > 0 && bytes > most {
			break
		}
		batch = append(batch, w)
	}
	l.queued = slices.Delete(l.queued, 0, len(batch))
	if len(batch) == 0 {
		l.packers--
	}
	return batch, len(batch) == 1 && len(l.queued) == 0 && l.packers == 1
}

// process uploads and commits a batch. A writeback whose file is not held gets its own goroutine,
// because its commit waits for the leader.
func (p *packer) process(l *lane, batch []*writeback, alone bool) {
	ctx, cancel := context.WithTimeoutCause(p.bg.ctx, p.o.Deadline, session.ErrDeadline)
	defer cancel()
	s, err := p.link.Live(ctx)
	if err != nil {
		for _, w := range batch {
			p.done(ctx, w, err)
		}
		return
	}
	var pack, moved []*writeback
	for _, w := range batch {
		w.session = s
		switch {
		case time.Since(w.began) > p.o.Deadline, !p.state.TakesCommits(w.in.ino):
			p.runAlone(w)
		case w.inline() && (w.bytes < minPacked || alone && p.flusher.quiet() || l.failing.Load() || p.admission.shortOfRoom(ctx, w.in)):
			w.putInline()
			w.uploadDone(ctx, nil)
		default:
			right, err := p.placer.laneOf(ctx, w.in)
			switch {
			case err != nil:
				p.done(ctx, w, err)
			case right == l:
				pack = append(pack, w)
			default:
				w.follow(right)
				moved = append(moved, w)
			}
		}
	}
	p.requeue(moved)
	if len(pack) > 0 {
		p.commitPack(ctx, s, l, pack)
	}
}

// commitPack stores writebacks in one chunk, and commits them. If the lane fails, those that need
// no store go on without it.
func (p *packer) commitPack(ctx context.Context, s *session.Session, l *lane, files []*writeback) {
	// Keep the files of one directory adjacent, because they are read together.
	slices.SortStableFunc(files, func(a, b *writeback) int { return cmp.Compare(a.parent, b.parent) })
	mixed := slices.ContainsFunc(files, (*writeback).inline)
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	stop := l.onFailure(func() {
		p.rescue(l)
		if mixed {
			giveUp()
		}
	})
	err := p.store(attempt, s, l, files)
	stop()
	if err != nil && attempt.Err() != nil && ctx.Err() == nil {
		p.requeue(files)
		return
	}
	for _, w := range files {
		// admitWrite accepted such a write as inline data, so it must not fail for space.
		if honeyant.KindOf(err) == honeyant.NoSpace && w.inline() {
			w.putInline()
			w.uploadDone(ctx, nil)
			continue
		}
		p.done(ctx, w, err)
		p.state.Yield()
	}
}

// done ends a writeback's part in a pack. In an outage it goes on alone, which frees the worker.
func (p *packer) done(ctx context.Context, w *writeback, err error) {
	if passing(err) && w.wanted() {
		p.uploader.noteStuck(w, err)
		p.runAlone(w)
		return
	}
	w.uploadDone(ctx, err)
}

// store puts the bytes of writebacks into one chunk. On success it sets their chunks and extents.
func (p *packer) store(ctx context.Context, s *session.Session, l *lane, files []*writeback) error {
	var runs []*DirtyRun
	for _, w := range files {
		runs = append(runs, w.runs...)
	}
	// New files are often read next, as in a build after unpacking.
	ref, err := p.uploader.putRuns(ctx, s, l, runs, p.cache.Keep)
	if err != nil {
		return err
	}
	at := 0
	for i, w := range files {
		if i > 0 {
			s.Chunks.Keep(ref.ID.Counter()) // each writeback settles the chunk once
		}
		w.chunks, w.extents = []honeyant.ChunkRef{ref}, w.runs.Extents(ref.ID, at)
		for _, r := range w.runs {
			at += r.N
		}
		w.storing.Store(false)
	}
	return nil
}
