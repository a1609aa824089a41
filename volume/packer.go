package volume

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/worker"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/readcache"
	"github.com/honeyant/honeyant/volume/session"
)

// packer processes small writebacks. Those of held files share chunks: writebacks that arrive while
// a pack is being stored form the next pack, as in a group commit.
//
// One goroutine handles many writebacks, because each takes the journal's lock several times.
// Hundreds of goroutines would queue for that lock and delay the programs' changes. It is safe for
// concurrent use.
type packer struct {
	o         *Options
	bg        *background
	link      *session.Link
	state     *localstate.State
	policies  *policies
	admission *admission
	placer    *placer
	uploader  *uploader
	flusher   *flusher
	cache     *readcache.Cache // gets the stored packs

	mu        sync.Mutex // guards below
	waiting   []*writeback
	running   int // workers
	gathering int // calls of gather, during which add starts no worker
}

// minPacked is the size in bytes below which a writeback within the inline limit is always stored
// inline.
const minPacked = 512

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
	return p.bg.start(func() { p.uploader.run(w) })
}

// add queues a writeback. It returns false if the volume is closed.
func (p *packer) add(w *writeback) bool {
	p.mu.Lock()
	p.waiting = append(p.waiting, w)
	begin := p.gathering == 0 && p.addWorker()
	p.mu.Unlock()
	if !begin || p.bg.start(p.work) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	i := slices.Index(p.waiting, w)
	if i < 0 {
		return true // another worker has it
	}
	p.waiting = slices.Delete(p.waiting, i, i+1)
	return false
}

// addWorker counts one more worker, and reports whether it may start. p.mu is held.
func (p *packer) addWorker() bool {
	if p.running == maxPacking {
		return false
	}
	p.running++
	return true
}

// gather calls start, and then processes the writebacks that it has queued. Otherwise the first of
// them would leave in a pack of its own.
func (p *packer) gather(start func()) {
	p.mu.Lock()
	p.gathering++
	p.mu.Unlock()
	start()
	p.mu.Lock()
	p.gathering--
	begin := p.addWorker()
	p.mu.Unlock()
	if begin {
		p.work()
	}
}

// hurry takes the inode's writebacks out of the queue if more than a pack is ahead of them. A
// program that waits for one file then does not wait for another program's thousands.
func (p *packer) hurry(in *inode) {
	var behind []*writeback
	var ahead int64
	p.mu.Lock()
	p.waiting = slices.DeleteFunc(p.waiting, func(w *writeback) bool {
		if w.in == in && ahead > int64(p.uploader.packMax) {
			behind = append(behind, w)
			return true
		}
		ahead += w.bytes
		return false
	})
	p.mu.Unlock()
	for _, w := range behind {
		p.runAlone(w)
	}
}

// runAlone uploads and commits a writeback without a pack.
func (p *packer) runAlone(w *writeback) {
	if !p.bg.start(func() { p.uploader.run(w) }) {
		p.uploader.run(w)
	}
}

// work processes writebacks until the queue is empty.
func (p *packer) work() {
	worker.GrowStack()
	for batch, alone := p.next(); len(batch) > 0; batch, alone = p.next() {
		p.process(batch, alone)
	}
}

// next dequeues the oldest writebacks that fit into one chunk. alone is true if there is just one,
// and no other is queued or in progress. If the batch is empty, the worker must exit.
func (p *packer) next() (batch []*writeback, alone bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var bytes int64
	for _, w := range p.waiting {
		if bytes += w.bytes; len(batch) > 0 && bytes > int64(p.uploader.packMax) {
			break
		}
		batch = append(batch, w)
	}
	p.waiting = slices.Delete(p.waiting, 0, len(batch))
	if len(batch) == 0 {
		p.running--
	}
	return batch, len(batch) == 1 && len(p.waiting) == 0 && p.running == 1
}

// pack is a group of writebacks with the same policy.
type pack struct {
	policy honeyant.Policy
	files  []*writeback
}

// process uploads and commits a batch. A writeback whose file is not held gets its own goroutine,
// because its commit waits for the leader.
func (p *packer) process(batch []*writeback, alone bool) {
	ctx, cancel := context.WithTimeoutCause(p.bg.ctx, p.o.Deadline, session.ErrDeadline)
	defer cancel()
	s, err := p.link.Live(ctx)
	if err != nil {
		for _, w := range batch {
			p.done(ctx, w, err)
		}
		return
	}
	var packs []pack
	for _, w := range batch {
		w.session = s
		switch {
		case time.Since(w.began) > p.o.Deadline, !p.state.TakesCommits(w.in.ino):
			p.runAlone(w)
		case w.inline() && (w.bytes < minPacked || alone && p.flusher.quiet() || p.admission.shortOfRoom(ctx, w.in)):
			w.putInline()
			w.uploadDone(ctx, nil)
		default:
			policy, err := p.policies.policyOf(ctx, w.in)
			if err != nil {
				p.done(ctx, w, err)
				break
			}
			i := slices.IndexFunc(packs, func(k pack) bool { return k.policy.Equal(policy) })
			if i < 0 {
				i, packs = len(packs), append(packs, pack{policy: policy})
			}
			packs[i].files = append(packs[i].files, w)
		}
	}
	for _, k := range packs {
		// Keep the files of one directory adjacent, because they are read together.
		slices.SortStableFunc(k.files, func(a, b *writeback) int { return cmp.Compare(a.parent, b.parent) })
		ref, err := p.store(ctx, s, k.files)
		for i, w := range k.files {
			if err == nil {
				if i > 0 {
					s.Chunks.Keep(ref.ID.Counter()) // each writeback settles the chunk once
				}
				w.chunks = []honeyant.ChunkRef{ref}
			}
		}
		for _, w := range k.files {
			// admitWrite accepted such a write as inline data, so it must not fail for space.
			if honeyant.KindOf(err) == honeyant.NoSpace && w.inline() {
				w.extents = nil
				w.putInline()
				w.uploadDone(ctx, nil)
				continue
			}
			p.done(ctx, w, err)
			p.state.Yield()
		}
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

// store concatenates the bytes of writebacks into one chunk, stores it, and sets their extents.
func (p *packer) store(ctx context.Context, s *session.Session, files []*writeback) (honeyant.ChunkRef, error) {
	if err := p.uploader.uploads.Take(ctx); err != nil {
		return honeyant.ChunkRef{}, err
	}
	defer p.uploader.uploads.Give()
	buffer, err := p.uploader.packs.Take(ctx)
	if err != nil {
		return honeyant.ChunkRef{}, err
	}
	defer p.uploader.packs.Give(buffer)
	data := buffer[:0]
	id := s.NewChunk()
	for _, w := range files {
		w.extents = w.runs.Extents(id, len(data))
		for _, r := range w.runs {
			data = append(data, r.Bytes()...)
		}
	}
	ref, err := p.placer.store(ctx, files[0].in, id, data)
	if err != nil {
		s.Settle(id)
		return ref, err
	}
	p.cache.Keep(id, data) // new files are often read next, as in a build after unpacking
	return ref, nil
}
