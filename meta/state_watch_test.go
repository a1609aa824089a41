package meta_test

import (
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// What a watch is told adds up to the records, also if they change while it loads, and several
// times in one batch.
func TestChunkWatchIsExact(t *testing.T) {
	leader, _ := metatest.NewReplicas(t).Lead(t, 0, meta.LeaderOptions{})
	d := leader.Direct()
	metatest.Found(t, d, "x", 2, 1<<40)
	metatest.OK(t, d, &meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Copies: 2}})
	ino := metatest.OK(t, d, &meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: "f", Mode: honeyant.ModeFile | 0o644}).(*meta.EntryReply).Attr.Ino
	copies := []honeyant.Replica{{Store: 1, Generation: 1}, {Store: 2, Generation: 1}}
	change := func(random *rand.Rand) {
		ref := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, 1+random.Uint64N(200)), Sum: honeyant.ChunkSum{Length: 100}, Replicas: copies}
		ops := []meta.Op{
			&meta.Commit{Volume: 1, Ino: ino, Chunks: []honeyant.ChunkRef{ref}, Extents: []honeyant.Extent{{Offset: 100 * random.Uint64N(100), Length: 100, Chunk: ref.ID}}},
			&meta.ReportBad{Volume: 1, Chunk: ref.ID, Replica: copies[0]},
			&meta.ReportBad{Volume: 1, Chunk: ref.ID, Replica: copies[1]},
			&meta.ForgetChunk{Volume: 1, Chunk: ref.ID, Deleted: copies},
		}
		var wg sync.WaitGroup
		for _, op := range ops[:1+random.IntN(len(ops))] {
			wg.Go(func() { _, _ = d.Do(t.Context(), op) }) // many are refused
		}
		wg.Wait()
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		change(random)
	}
	told := map[honeyant.ChunkID]*meta.ChunkInfo{}
	w := d.(meta.ChunkWatcher).WatchChunks(1, func(before, after *meta.ChunkInfo) {
		if before != nil {
			if !reflect.DeepEqual(before, told[before.ID]) {
				t.Errorf("%+v was told as %+v", before, told[before.ID])
			}
			delete(told, before.ID)
		}
		if after != nil {
			if told[after.ID] != nil {
				t.Errorf("%v is told twice", after.ID)
			}
			told[after.ID] = after
		}
	})
	defer w.Close()
	for range 300 {
		if _, err := w.Load(1); err != nil {
			t.Fatal(err)
		}
		change(random)
	}
	list := metatest.OK(t, d, &meta.ListChunks{Volume: 1}).(*meta.ChunksReply).Chunks
	for _, c := range list {
		if !reflect.DeepEqual(&c, told[c.ID]) {
			t.Errorf("%+v is told as %+v", c, told[c.ID])
		}
	}
	if len(list) != len(told) || w.Outdated() {
		t.Errorf("%d chunks, %d told, outdated %t", len(list), len(told), w.Outdated())
	}
	metatest.OK(t, d, &meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Copies: 1}})
	if !w.Outdated() {
		t.Error("a changed policy goes unnoticed")
	}
}
