package maintenance

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

// strayBucket is a bucket of which the metadata lists nothing.
type strayBucket struct {
	t     *testing.T
	m     *honeyant.Map
	state meta.Doer
	store *objects.Store
	s     *Service
	made  uint64
}

func withStrayBucket(t *testing.T, test func(*strayBucket)) {
	synctest.Test(t, func(t *testing.T) {
		m := &honeyant.Map{Incarnation: 1, Stores: []honeyant.Store{{ID: 1, Node: honeyant.BucketNode(1)}}}
		b := &strayBucket{t: t, m: m, state: newPast(kvtest.NewMem(), m)}
		b.store = objects.New(buckettest.New().Client(""), objects.Options{Plain: true})
		b.changeLeader()
		test(b)
	})
}

func (b *strayBucket) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *strayBucket) changeLeader() {
	b.s = &Service{o: Options{Meta: b.state}.withDefaults(), repack: &repacker{}, defrag: &defragmenter{}, replay: &replayer{}}
	b.s.inventory = newInventory(b.s)
	b.s.collect = &collector{s: b.s, buckets: map[honeyant.StoreID]*garbage{}}
}

// put uploads objects. With release, the metadata lets them go as it does with dead chunks.
func (b *strayBucket) put(count int, release bool) {
	fill := func(p []byte) error {
		clear(p)
		return nil
	}
	for range count {
		b.made++
		id := honeyant.NewChunkID(1, 1, b.made)
		generation, err := b.store.Put(b.t.Context(), id, chunk.SumOf(id, make([]byte, 16)), fill, false)
		b.must(err)
		if release {
			b.must(b.s.remove(b.t.Context(), b.m, id, honeyant.Replica{Store: 1, Generation: generation}))
		}
	}
}

// expect audits the bucket after a time, and deletes what that discards.
func (b *strayBucket) expect(after time.Duration, deleted int, refused bool) {
	b.t.Helper()
	time.Sleep(after)
	a := &audit{s: b.s, m: b.m, store: 1, objects: b.store, nextSession: 2}
	b.must(a.run(b.t.Context(), nil))
	var state InventoryState
	b.s.collect.addStrays(1, &state)
	discarded := b.s.collect.buckets[1].since
	if len(discarded) != deleted || strings.Contains(state.Refused, "--confirm-incarnation") != refused {
		b.t.Fatalf("%d objects go, want %d; %+v", len(discarded), deleted, state)
	}
	for n := range discarded {
		b.must(a.delete(b.t.Context(), n))
	}
	clear(discarded)
}

func TestUnknownObjectsWaitForADayUnderOneLeader(t *testing.T) {
	withStrayBucket(t, func(b *strayBucket) {
		b.put(3, false)
		b.expect(0, 0, false)
		b.put(2, false)
		b.expect(23*time.Hour, 0, false)
		b.expect(time.Hour, 3, false)
		b.changeLeader()
		b.expect(auditEvery, 0, false)
		b.expect(auditEvery, 2, false)
	})
}

func TestManyUnknownObjectsNeedAPerson(t *testing.T) {
	withStrayBucket(t, func(b *strayBucket) {
		b.expect(0, 0, false)
		b.put(100, true)
		b.expect(0, 100, false) // garbage that is gone excuses nothing
		b.put(unknownFloor+1, false)
		b.expect(0, 0, true)
		b.expect(auditEvery, 0, true)
		b.s.released.Store(&writers{incarnation: 1, next: 2})
		b.expect(0, 0, false)
		b.changeLeader() // the confirmation lasts
		b.expect(0, 0, false)
		b.expect(auditEvery, unknownFloor+1, false)
	})
}

func TestForgottenGarbageNeedsNoPerson(t *testing.T) {
	withStrayBucket(t, func(b *strayBucket) {
		for range 2 {
			b.expect(0, 0, false)
			b.put(100, true)
			b.changeLeader()
		}
		stored, err := meta.Do(b.t.Context(), b.state, &meta.GetSetting{Name: releasedSetting})
		b.must(err)
		if len(stored.Value) == 0 {
			b.t.Error("the count is not stored")
		}
		b.expect(0, 0, false)
		b.expect(auditEvery, 200, false)
	})
}

// The points after a restored one may have uploaded chunks of any older incarnation.
func TestAnEarlierConfirmationDoesNotCoverARestore(t *testing.T) {
	withStrayBucket(t, func(b *strayBucket) {
		ctx := b.t.Context()
		b.put(3, false)
		_, err := meta.Do(ctx, b.state, &meta.PutSetting{Name: confirmedSetting, Value: []byte("2")})
		b.must(err)
		b.must(retention.SetOrigin(ctx, b.state, 2, []honeyant.StoreID{1}))
		b.m.Incarnation = 3
		b.s.o.Past = retention.NewCatalog(b.state, b.state.(*pointState).db)
		expect := func(want int) {
			b.t.Helper()
			a := &audit{s: b.s, m: b.m, store: 1, objects: b.store, nextSession: 2, released: true}
			a.confirmed, err = b.s.confirmed(ctx)
			b.must(err)
			b.must(a.run(ctx, nil))
			if got := len(b.s.collect.buckets[1].since); got != want {
				b.t.Fatalf("%d objects go, want %d", got, want)
			}
		}
		expect(0)
		b.must(retention.ForgetOrigin(ctx, b.state))
		expect(3)
	})
}
