package maintenance

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sort"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

// madeUpChunks answers ListChunks, and counts that.
type madeUpChunks struct{ chunks, requests, listed int }

func madeUpChunk(i int) honeyant.ChunkID {
	return honeyant.NewChunkID(1, honeyant.SessionID(1+i/1000), uint64(i%1000))
}

func (c *madeUpChunks) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	list, r := op.(*meta.ListChunks), &meta.ChunksReply{}
	i := sort.Search(c.chunks, func(i int) bool { id := madeUpChunk(i); return bytes.Compare(id[:], list.After[:]) > 0 })
	for limit := max(int(list.Limit), farLeastPage); i < c.chunks && len(r.Chunks) < limit; i++ {
		r.Chunks = append(r.Chunks, meta.ChunkInfo{ID: madeUpChunk(i), Count: 1})
	}
	r.EOF, c.requests, c.listed = i == c.chunks, c.requests+1, c.listed+len(r.Chunks)
	return r, nil
}

// A round looks at each chunk that has changed and at few others. It looks at all after a change of
// a policy or of the map.
func TestScaleFarRound(t *testing.T) {
	sizes := scaletest.Sizes{Unit: "chunks", Short: 100_000, Full: 1_000_000, Synthesised: "the list of chunks"}
	scaletest.Flat(t, sizes, func(t *testing.T, chunks int) scaletest.Costs {
		watcher, place, m := &backup.Watcher{}, honeyant.FarPlace{Zone: "osaka"}, &honeyant.Map{}
		db, maker := watcher.Wrap(kvtest.NewMem()), backup.NewMaker(backup.Options{Watcher: watcher})
		defer maker.Close()
		f := &farCopier{s: &Service{o: Options{Points: maker, Volume: 1}}, lags: map[honeyant.FarPlace]*farLag{}}
		if !f.scope(m, place).all {
			t.Error("a new leader skips chunks")
		}
		f.with(place, func(l *farLag) { l.watch = farWatch{keys: f.watch(), shape: shapeOf(m)} })
		random, changed, batch := rand.New(rand.NewPCG(1, 2)), map[honeyant.ChunkID]bool{}, &kv.Batch{}
		touch := func(i int) {
			changed[madeUpChunk(i)] = true
			batch.Put(record.ChunkKey(record.TabChunk, 1, madeUpChunk(i)), nil)
		}
		for i := range 200 {
			touch(random.IntN(chunks))
			touch(chunks - 1 - i)
		}
		touch(0)
		touch(1000)
		batch.Put(record.InoKey(record.TabInode, 1, 7), nil)
		state := &madeUpChunks{chunks: chunks}
		err := db.Apply(batch)
		if err == nil {
			err = f.chunks(t.Context(), state, f.scope(m, place), honeyant.ChunkID{}, func(c meta.ChunkInfo) error {
				delete(changed, c.ID)
				return nil
			})
		}
		if err != nil || len(changed) > 0 {
			t.Errorf("%d changed chunks were skipped: %v", len(changed), err)
		}
		if !f.scope(&honeyant.Map{Nodes: []honeyant.Node{{ID: 1}}}, place).all {
			t.Error("chunks are skipped after a change of the map")
		}
		if err := db.Apply(kv.BatchOf([]kv.Change{{Key: record.InoKey(record.TabPolicy, 1, 7)}})); err != nil || !f.scope(m, place).all {
			t.Errorf("chunks are skipped after a change of a policy: %v", err)
		}
		return scaletest.Costs{"requests": float64(state.requests), "chunks listed": float64(state.listed)}
	})
}
