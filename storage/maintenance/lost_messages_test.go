package maintenance_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/flakytest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// flaky stands between the jobs and both the leader and the stores.
type flaky struct {
	*stores
	leader meta.Doer
	link   *flakytest.Link
}

func (f flaky) Do(ctx context.Context, op meta.Op) (reply meta.Reply, _ error) {
	err := f.link.Send(fmt.Sprintf("%T", op), func() (err error) {
		reply, err = f.leader.Do(ctx, op)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reply, nil
}

func (f flaky) Copy(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) (gen honeyant.Generation, sum honeyant.ChunkSum, _ error) {
	err := f.link.Send("copy", func() (err error) {
		gen, sum, err = f.stores.Copy(ctx, ref, to)
		return err
	})
	return gen, sum, err
}

func (f flaky) Verify(ctx context.Context, on honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (sum honeyant.ChunkSum, _ error) {
	err := f.link.Send("verify", func() (err error) {
		sum, err = f.stores.Verify(ctx, on, id, gen)
		return err
	})
	return sum, err
}

func (f flaky) Delete(ctx context.Context, on honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error {
	return f.link.Send("delete", func() error { return f.stores.Delete(ctx, on, id, gen) })
}

// One chunk lacks a copy, and one has a damaged copy. When the machine returns, both have too many.
func TestRepairEndsRightWhicheverMessageIsLost(t *testing.T) {
	flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
		run(t, 4, func(r *rig) {
			f := flaky{r.stores, r.o.Meta, link}
			r.o.Meta, r.o.Chunks = f, f
			short, damaged := r.write(1, 2), r.write(1, 3)
			r.stores.spoil(3, damaged)
			replicas := r.chunk(damaged).Chunk.Replicas
			i := slices.IndexFunc(replicas, func(one record.ReplicaInfo) bool { return one.Store == 3 })
			r.ok(&meta.ReportBad{Volume: 1, Chunk: damaged, Replica: replicas[i].Replica})
			r.set(2, honeyant.NodeOut)
			r.start()
			r.eventually("a third copy", 20*time.Minute, func() bool { return len(r.on(short)) == 3 && len(r.on(damaged)) == 2 })
			r.set(2, honeyant.NodeUp)
			r.eventually("two copies each, and no intents", 20*time.Minute, func() bool {
				if len(r.on(short)) < 2 || len(r.on(damaged)) < 2 {
					r.t.Fatal("a needed copy was dropped")
				}
				return r.well(2) && len(r.chunk(short).Intents)+len(r.chunk(damaged).Intents) == 0
			})
		})
	})
}
