package vfs

import (
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

const (
	// neighboursMost limits the bytes prefetched for one page of a listing.
	neighboursMost = 2 << 20
	// neighbourLoads limits the concurrent requests for that page.
	neighbourLoads = 6
)

// loadSmallFiles starts loading the data of the small files in a page of a listing. The page was
// prefetched because other files in the directory are being read. It does not wait.
func (ld *loader) loadSmallFiles(r *meta.ReadDirReply) {
	all := extents.Stretches(r, min(neighboursMost, ld.o.ReadMemory/4))
	if len(all) == 0 {
		return
	}
	ld.bg.start(func() {
		places := syncx.New(neighbourLoads)
		var loads sync.WaitGroup
		for _, n := range all {
			ld.entries(n, func(e *readcache.Entry) {
				if places.Take(ld.bg.ctx) != nil {
					ld.cache.Loaded(e, errClosed)
					return
				}
				loads.Go(func() {
					defer places.Give()
					ld.fetchEntry(n.Ref, e)
				})
			})
		}
		loads.Wait()
	})
}

// startsAhead returns of how many files the first n bytes may be loaded ahead.
func (ld *loader) startsAhead(n int) int {
	return int(min(neighboursMost, ld.o.ReadMemory/4) / int64(max(n, 2*honeyant.FrameSize)))
}

// loadStarts starts loading the first n bytes of files. It does not wait.
func (ld *loader) loadStarts(files []*meta.ExtentsReply, n int) {
	for _, f := range files {
		for _, s := range extents.Start(f, n) {
			ld.entries(s, func(e *readcache.Entry) {
				if !ld.bg.start(func() { ld.fetchEntry(s.Ref, e) }) {
					ld.cache.Loaded(e, errClosed)
				}
			})
		}
	}
}

// loadPackNeighbours starts loading the part of a pack around a small file, if another file was
// just read from that pack. Files that were written together are usually read together.
func (ld *loader) loadPackNeighbours(size uint64, pieces []extents.Piece) {
	if size > maxPacked {
		return
	}
	for _, p := range pieces {
		if uint64(p.Ref.Sum.Length) < 4*size {
			continue
		}
		if from, to, again := ld.cache.Miss(p.Ref.ID, int(p.Off)); again {
			ld.load(p.Ref, from, to) // the read waits for this load until its context ends
		}
	}
}

// entries creates the missing cache entries for a part of a chunk, and calls load for each. It
// stops when the cache is full.
func (ld *loader) entries(n extents.Stretch, load func(*readcache.Entry)) {
	for at := n.From; at < n.To; {
		e, next, room := ld.cache.Begin(n.Ref.ID, int(n.Ref.Sum.Length), at, n.To)
		if !room {
			return
		}
		if at = next; e != nil {
			load(e)
		}
	}
}
