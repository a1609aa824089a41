package maintenance

import (
	"context"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

// packedBucket has packs of two members, and plays their records in the metadata.
type packedBucket struct {
	*strayBucket
	s3     *buckettest.Server
	chunks []meta.ChunkInfo
}

func withPacks(t *testing.T, packs int, test func(*testing.T, *packedBucket)) {
	withStrayBucket(t, func(stray *strayBucket) {
		b := &packedBucket{strayBucket: stray, s3: buckettest.New()}
		b.s.o.Meta = b
		for range packs {
			var refs []honeyant.ChunkRef
			for range 2 {
				b.made++
				id := honeyant.NewChunkID(1, 1, b.made)
				refs = append(refs, honeyant.ChunkRef{ID: id, Sum: chunk.SumOf(id, make([]byte, 16))})
			}
			generation, err := b.audit().objects.PutPack(b.t.Context(), refs, func(honeyant.ChunkRef, []byte) error { return nil })
			b.must(err)
			for _, r := range refs {
				in := record.ReplicaInfo{Replica: honeyant.Replica{Store: 1, Generation: generation}}
				b.chunks = append(b.chunks, meta.ChunkInfo{ID: r.ID, Sum: r.Sum, Count: 1, Replicas: []record.ReplicaInfo{in}})
			}
		}
		test(b.t, b)
	})
}

func (b *packedBucket) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	switch op := op.(type) {
	case *meta.ListChunks:
		return &meta.ChunksReply{Chunks: b.chunks, EOF: true}, nil
	case *meta.GetChunk:
		if i := slices.IndexFunc(b.chunks, func(c meta.ChunkInfo) bool { return c.ID == op.Chunk }); i >= 0 {
			return &meta.ChunkReply{Chunk: b.chunks[i], Dead: b.chunks[i].Count == 0}, nil
		}
	}
	return b.state.Do(ctx, op)
}

// audit returns one that has no index in its cache.
func (b *packedBucket) audit() *audit {
	b.store = objects.New(b.s3.Client(""), objects.Options{Key: make([]byte, 32)})
	return &audit{s: b.s, m: b.m, store: 1, objects: b.store, nextSession: 2}
}

func TestAPackWaitsForEachMember(t *testing.T) {
	withPacks(t, 1, func(t *testing.T, b *packedBucket) {
		pack := b.audit().memberOf(&b.chunks[0]).Object()
		expect := func(packs int, when string) {
			b.must(b.audit().delete(t.Context(), pack))
			if got := len(b.s3.Keys("")); got != packs {
				t.Fatalf("%d packs %s", got, when)
			}
		}
		release := func() {
			b.must(b.s.remove(t.Context(), b.m, b.chunks[0].ID, b.chunks[0].Replicas[0].Replica))
			b.chunks = b.chunks[1:]
		}
		release()
		g := b.s.collect.buckets[1]
		g.waitAgain()
		g.since[pack] = 5
		expect(1, "while a member lives")
		b.chunks[0].Count = 0
		expect(1, "while a dead member is listed")
		release()
		expect(1, "just after the last member has gone")
		g.waitAgain()
		if g.since[pack] != 0 {
			t.Error("the last member waits for the backup of the first")
		}
		expect(0, "in the end")
	})
}

func TestUnknownPacksAreQuarantined(t *testing.T) {
	withPacks(t, 3, func(t *testing.T, b *packedBucket) {
		b.chunks = b.chunks[:3]
		b.expect(0, 0, false)
		b.expect(b.s.o.Quarantine, 1, false)
		if left := b.s3.Keys(""); len(left) != 2 {
			t.Errorf("left: %q", left)
		}
	})
}

func TestAnAuditOfPacksOnlyLists(t *testing.T) {
	withPacks(t, 5, func(t *testing.T, b *packedBucket) {
		for i := range 4 { // listed, as for an older recovery point
			b.chunks[i].Count = 0
		}
		for _, want := range []int{1 + 2, 1, 1} {
			before := b.s3.Requests()
			b.must(b.audit().auditPacks(t.Context(), nil))
			if got := b.s3.Requests() - before; got != want {
				t.Errorf("%d requests, want %d", got, want)
			}
		}
	})
}

func TestWindowsSeeEachMemberOnce(t *testing.T) {
	withPacks(t, 9, func(t *testing.T, b *packedBucket) {
		for i := range b.chunks {
			b.chunks[i].Replicas[0].Bad = true // so a missing one is only counted
		}
		keys := b.s3.Keys("")
		for _, i := range []int{0, 3, 8} {
			b.s3.Delete(keys[i])
		}
		for most := 1; most <= 7; most++ {
			a, members := b.audit(), int32(0)
			b.must(a.comparePacks(t.Context(), most, func(w *packWindow) error {
				for _, u := range w.packs[:min(most, len(w.packs))] {
					members += u.members
				}
				return nil
			}))
			if members != 12 || a.missing != 6 {
				t.Errorf("windows of %d: %d found, %d missing", most, members, a.missing)
			}
		}
	})
}
