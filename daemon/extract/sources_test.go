package extract

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

const farStore = 7

type testBucket struct{ store *objects.Store }

func (b testBucket) Objects() *objects.Store { return b.store }

func (testBucket) StoreIn(context.Context, meta.Doer) (honeyant.StoreID, error) { return farStore, nil }

func TestAnotherObjectServesOnlyWithTheSameBytes(t *testing.T) {
	p := newPast(t)
	s, _ := p.unpack()
	defer s.Close()
	store := objects.New(buckettest.New().Client(""), objects.Options{Key: make([]byte, 32)})
	id := honeyant.NewChunkID(1, 1, 1)
	put := func(text string) honeyant.Generation {
		fill := func(to []byte) error {
			copy(to, text)
			return nil
		}
		generation, err := store.Put(t.Context(), id, chunk.SumOf(id, []byte(text)), fill, false)
		p.must(err)
		return generation
	}
	named := put("right")
	p.must(store.Delete(t.Context(), objects.Name{ID: id, Generation: named}))
	ref := honeyant.ChunkRef{ID: id, Sum: chunk.SumOf(id, []byte("right")), Replicas: []honeyant.Replica{{Store: farStore, Generation: named}}}
	got := make([]byte, 4)
	read := func() error {
		return FromBucket(t.Context(), testBucket{store}, &backup.Found{}, s).Chunks(t.Context(), ref, got, 1)
	}
	put("wrong")
	if err := read(); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("read %q, %v", got, err)
	}
	put("right")
	if err := read(); err != nil || string(got) != "ight" {
		t.Errorf("read %q, %v", got, err)
	}
}

// silentPlace has lost all near copies. Like replica.Client, it says Stale if any copy is gone.
type silentPlace struct{ backup.Chunks }

func (silentPlace) Read(_ context.Context, ref honeyant.ChunkRef, _ []byte, _ uint32) error {
	if len(ref.Replicas) == 1 && ref.Replicas[0].Store == farStore {
		return honeyant.Unavailable
	}
	return honeyant.Stale
}

func TestASilentPlaceIsNoLoss(t *testing.T) {
	s := &Server{Map: func() *honeyant.Map { return &honeyant.Map{} }, Chunks: silentPlace{}}
	ref := honeyant.ChunkRef{Replicas: []honeyant.Replica{{Store: 1}, {Store: farStore}}}
	_, err := s.readChunk(t.Context(), chunkRequest{Place: honeyant.FarPlace{Bucket: farStore}, Ref: ref, Length: 1})
	if !errors.Is(explain(err), honeyant.Unavailable) {
		t.Errorf("got %v", err)
	}
}

func TestHalfAPointIsNone(t *testing.T) {
	p := newPast(t)
	dir := t.TempDir()
	dying := api.Route{Pattern: pointPath, Serve: func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"head":{"bytes":4}}`+"\n"+`{"records":[["YQ==","Yg=="]]}`+"\n")
	}}
	daemon, err := api.Listen(dir, nil, slog.Default(), dying)
	p.must(err)
	defer daemon.Close()
	point, err := FromDaemon(t.Context(), api.NewClient(dir), Request{})
	p.must(err)
	if err := point.Records(func(_, _ []byte) error { return nil }); !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("got %v", err)
	}
}
