package volume

import (
	"sync"

	"github.com/honeyant/honeyant/internal/turn"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/extents"
	"github.com/honeyant/honeyant/volume/readcache"
)

const (
	// neighboursMost bounds the bytes loaded for one page.
	neighboursMost = 2 << 20
	// neighbourLoads bounds the requests for them that are in progress.
	neighbourLoads = 6
)

// loadSmallFiles starts loading the data of the small files of a page, which has come because files
// beside them are read. It does not wait.
func (v *Volume) loadSmallFiles(r *meta.ReadDirReply) {
	all := extents.Stretches(r, min(neighboursMost, v.o.ReadMemory/4))
	if len(all) == 0 {
		return
	}
	v.start(func() {
		turns := turn.New(neighbourLoads)
		var loads sync.WaitGroup
		for _, n := range all {
			v.entries(n, func(e *readcache.Entry) {
				if turns.Take(v.ctx) != nil {
					v.cache.Loaded(e, errClosed)
					return
				}
				loads.Go(func() {
					defer turns.Give()
					v.fetchEntry(n.Ref, e)
				})
			})
		}
		loads.Wait()
	})
}

// loadPackNeighbours starts loading what lies in a pack around the pieces of a small file, if
// another file was read from there a moment ago: files that were written together are mostly read
// together.
func (v *Volume) loadPackNeighbours(size uint64, pieces []extents.Piece) {
	if size > maxPacked {
		return
	}
	for _, p := range pieces {
		if uint64(p.Ref.Sum.Length) < 4*size {
			continue
		}
		if from, to, again := v.cache.Miss(p.Ref.ID, int(p.Off)); again {
			v.load(p.Ref, from, to) // the read waits for it, as long as its caller does
		}
	}
}

// entries calls load for each new entry of the cache that it takes to hold a part of a chunk, as
// far as there is room.
func (v *Volume) entries(n extents.Stretch, load func(*readcache.Entry)) {
	for at := n.From; at < n.To; {
		e, next, room := v.cache.Begin(n.Ref.ID, int(n.Ref.Sum.Length), at, n.To)
		if !room {
			return
		}
		if at = next; e != nil {
			load(e)
		}
	}
}
