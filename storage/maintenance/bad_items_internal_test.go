package maintenance

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

var badChunk = honeyant.NewChunkID(1, 1, 1)

// buggyMeta lists chunks that are gone when they are looked up. It panics at badChunk.
type buggyMeta struct {
	chunks   []meta.ChunkInfo
	lookedUp atomic.Int32
}

func (b *buggyMeta) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	switch op := op.(type) {
	case *meta.ListChunks:
		return &meta.ChunksReply{Chunks: b.chunks, EOF: true}, nil
	case *meta.GetChunk:
		if op.Chunk == badChunk {
			panic("a bug")
		}
		b.lookedUp.Add(1)
		return nil, honeyant.NotExist
	}
	reply, _, err := meta.Eval(kvtest.NewMem(), meta.Env{}, op)
	return reply, err
}

func catching(t *testing.T) context.Context {
	return worker.WithDefects(t.Context(), worker.NewDefects(slog.New(slog.DiscardHandler)))
}

func TestOnlySomeBugsArePassedOver(t *testing.T) {
	var bad badItems
	ctx := catching(t)
	if err := bad.pass(ctx, "a test", badChunk, func() error { return honeyant.Unavailable }); !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("an outage: %v", err)
	}
	for n := range maxBadItems + 1 {
		if err := bad.pass(ctx, "a test", badChunk, func() error { panic("a bug") }); (err == nil) != (n < maxBadItems) {
			t.Errorf("item %d: %v", n, err)
		}
	}
}

func TestFarCopiesGetPastABadChunk(t *testing.T) {
	place, state := honeyant.FarPlace{Zone: "osaka"}, &buggyMeta{}
	for n := range uint64(100) {
		state.chunks = append(state.chunks, meta.ChunkInfo{ID: honeyant.NewChunkID(1, 1, n+1), Count: 1,
			Policy: honeyant.Policy{Far: place}, Replicas: []record.ReplicaInfo{{Replica: honeyant.Replica{Store: 1}}}})
	}
	s := &Service{o: Options{Meta: state}.withDefaults()}
	s.heal = newHealer(s)
	f := &farCopier{s: s, lags: map[honeyant.FarPlace]*farLag{}}
	var jobs worker.Group
	defer jobs.Close()
	ended := make(chan error, 1)
	step := func(ctx context.Context, p *worker.Pace) (bool, error) {
		ended <- f.catchUp(ctx, p, &honeyant.Map{}, place, &farRound{})
		return false, nil
	}
	if err := jobs.Start(catching(t), worker.Job{Name: "far", Every: time.Hour, Run: step}); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil || state.lookedUp.Load() != 99 {
		t.Errorf("%d of the 99 others were tried: %v", state.lookedUp.Load(), err)
	}
}

func TestAnAuditGetsPastABadChunkAndKeepsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Service{o: Options{Meta: &buggyMeta{}}.withDefaults(), repack: &repacker{}, defrag: &defragmenter{}, replay: &replayer{}}
		s.inventory = newInventory(s)
		s.collect = &collector{s: s, buckets: map[honeyant.StoreID]*garbage{}}
		store := objects.New(buckettest.New().Client(""), objects.Options{Plain: true})
		put := func(id honeyant.ChunkID) objects.Name {
			fill := func(p []byte) error {
				clear(p)
				return nil
			}
			generation, err := store.Put(t.Context(), id, chunk.SumOf(id, make([]byte, 16)), fill, false)
			if err != nil {
				t.Fatal(err)
			}
			return objects.Name{ID: id, Generation: generation}
		}
		s.collect.discard(1, put(badChunk))
		other := put(honeyant.NewChunkID(1, 1, 2))
		a := &audit{s: s, m: &honeyant.Map{Incarnation: 1}, store: 1, objects: store, nextSession: 2}
		if err := a.run(catching(t), nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(s.o.Quarantine)
		err := a.run(catching(t), nil)
		discarded := s.collect.buckets[1].since
		if _, found := discarded[other]; err != nil || !found || len(discarded) != 1 {
			t.Errorf("%v is discarded: %v", discarded, err)
		}
	})
}
