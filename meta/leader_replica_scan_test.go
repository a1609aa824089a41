package meta_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	stored "github.com/honeyant/honeyant/meta/record"
)

// chunkScans counts the scans of all chunks, and calls during within the first.
type chunkScans struct {
	kv.DB
	count  atomic.Int32
	during func()
}

func (c *chunkScans) Scan(lower, upper []byte, fn func(k, v []byte) bool) error {
	first := string(lower) == string(rune(stored.TabChunk)) && c.count.Add(1) == 1
	return c.DB.Scan(lower, upper, func(k, v []byte) bool {
		if first {
			first = false
			c.during()
		}
		return fn(k, v)
	})
}

// A chunk lies on the stores 1 and 2. While the removal of 1 reads the chunks, the leader accepts
// other changes, and those count.
func TestARemovalLetsOtherChangesPassAndSeesThem(t *testing.T) {
	id := honeyant.NewChunkID(1, 1, 1)
	bad := func(s honeyant.StoreID) meta.Op {
		return &meta.ReportBad{Volume: honeyant.MainVolume, Chunk: id, Replica: honeyant.Replica{Store: s, Generation: 1}}
	}
	for name, c := range map[string]struct {
		before, during meta.Op
		want           error
		scans          int32
	}{
		"its own copy goes bad":      {during: bad(1), scans: 1},
		"the other copy goes bad":    {during: bad(2), want: honeyant.Conflict, scans: 1},
		"the other copy was bad":     {before: bad(2), during: &meta.PutSetting{Name: "x", Value: []byte{1}}, want: honeyant.Conflict, scans: 1},
		"the other store is removed": {during: &meta.RemoveNode{ID: 2, Force: true}, want: honeyant.Conflict, scans: 3}, // one is its own
	} {
		for _, removal := range []meta.Op{&meta.RemoveNode{ID: 1}, &meta.UpdateStore{ID: 1, State: honeyant.StoreRemoved}} {
			synctest.Test(t, func(t *testing.T) {
				r := metatest.NewReplicas(t)
				db := &chunkScans{DB: r.DBs[0]}
				var err error
				if r.States[0], err = meta.OpenState(db, meta.StateOptions{}); err != nil {
					t.Fatal(err)
				}
				l, _ := r.Lead(t, 0, meta.LeaderOptions{})
				metatest.Found(t, l.Direct(), "0123456789abcdef0123456789abcdef", 3, 1<<30)
				chunk := stored.Chunk{Count: 1, Replicas: []stored.ReplicaInfo{{Replica: honeyant.Replica{Store: 1, Generation: 1}}, {Replica: honeyant.Replica{Store: 2, Generation: 1}}}}
				var b kv.Batch
				b.Put(stored.ChunkKey(stored.TabChunk, honeyant.MainVolume, id), wire.First.Marshal(chunk.Fields))
				if err := db.Apply(&b); err != nil {
					t.Fatal(err)
				}
				if c.before != nil {
					metatest.OK(t, l.Direct(), c.before)
				}
				db.during = func() { metatest.OK(t, l.Direct(), c.during) }
				if _, err := l.Direct().Do(t.Context(), removal); !errors.Is(err, c.want) || db.count.Load() != c.scans {
					t.Errorf("%s: %T: %v after %d scans", name, removal, err, db.count.Load())
				}
			})
		}
	}
}
