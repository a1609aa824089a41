package maintenance

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

const (
	farWholeEvery = 7 * 24 * time.Hour // a recovery point looks at all chunks, whatever has changed
	farLeastPage  = 8                  // chunks listed at a place of change; more while they go on
	farMostPage   = 1024
)

// farWatch is what may have changed since a place's recovery point. Every chunk had its far copy
// then, and no spare one. That stays so while its record, the policies and the map do.
type farWatch struct {
	keys  *backup.Watch // nil: anything
	shape string        // of the map by which the point was made
	whole time.Time     // when a point last looked at all chunks
}

// farScope is the chunks that a round must look at.
type farScope struct {
	all   bool
	spans []backup.Span // of chunk keys
}

// watch begins to note the changes that concern far copies.
func (f *farCopier) watch() *backup.Watch {
	return f.s.o.Points.Watch(record.TabChunk, record.TabPolicy, record.TabVolume)
}

// scope covers every state that could be read before the call.
func (f *farCopier) scope(m *honeyant.Map, place honeyant.FarPlace) farScope {
	var w farWatch
	f.with(place, func(l *farLag) { w = l.watch })
	if w.keys == nil || w.shape != shapeOf(m) {
		return farScope{all: true}
	}
	spans, table := w.keys.Spans(), string(record.VolumeKey(record.TabChunk, f.s.o.Volume, 0))
	for _, s := range spans {
		if !strings.HasPrefix(s.Lower, table) || !strings.HasPrefix(s.Upper, table) {
			return farScope{all: true}
		}
	}
	return farScope{spans: spans}
}

// chunks goes through the live chunks of a scope that follow after, and some of their neighbours.
func (f *farCopier) chunks(ctx context.Context, state meta.Doer, scope farScope, after honeyant.ChunkID, each func(meta.ChunkInfo) error) error {
	if scope.all {
		return f.s.chunksOf(ctx, state, meta.ListChunks{After: after}, each)
	}
	list := meta.ListChunks{Volume: f.s.o.Volume, After: after, Limit: farLeastPage}
	for _, s := range scope.spans {
		first, last := chunkOfKey(s.Lower), chunkOfKey(s.Upper)
		if before := previous(first); bytes.Compare(list.After[:], before[:]) < 0 {
			list.After, list.Limit = before, farLeastPage
		}
		for bytes.Compare(list.After[:], last[:]) < 0 {
			page, err := meta.Do(ctx, state, &list)
			if err != nil {
				return err
			}
			for _, c := range page.Chunks {
				if list.After = c.ID; c.Count == 0 {
					continue
				}
				if err := each(c); err != nil {
					return err
				}
			}
			if page.EOF || len(page.Chunks) == 0 {
				return nil
			}
			list.Limit = min(2*list.Limit, farMostPage)
		}
	}
	return nil
}

// chunkOfKey returns the ID in a chunk's key, whatever follows it.
func chunkOfKey(key string) (id honeyant.ChunkID) {
	copy(id[:], key[1+4:])
	return id
}

// previous returns the ID before id, which is not zero.
func previous(id honeyant.ChunkID) honeyant.ChunkID {
	for i := len(id) - 1; i >= 0; i-- {
		if id[i]--; id[i] != 0xff {
			break
		}
	}
	return id
}

// forgetOthers ends the watches of places that are not far any more.
func (f *farCopier) forgetOthers(places []honeyant.FarPlace) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for place, l := range f.lags {
		if !slices.Contains(places, place) {
			l.watch.keys.Close()
			l.watch = farWatch{}
		}
	}
}
