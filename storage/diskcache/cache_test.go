package diskcache_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/chunk/chunktest"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/diskcache"
)

const length = 300_000 // of each chunk

var noise = chunktest.Bytes(1, 2*length)

type rig struct {
	diskcache.Reader
	t          *testing.T
	neighbours []honeyant.NodeID
	cheap      bool
}

func start(t *testing.T, fs disk.FS, o diskcache.Options) *rig {
	r := &rig{t: t}
	r.Cache, r.Neighbours = diskcache.New(fs, o), &diskcache.Neighbours{}
	go r.Cache.Run(t.Context())
	synctest.Wait()
	return r
}

// read checks a range of chunk i, and reports whether the origin was asked.
func (r *rig) read(i, off, n int) (missed bool) {
	p := make([]byte, n)
	err := r.Read(r.t.Context(), diskcache.Source{Name: chunktest.ID(i), Length: length, Neighbours: r.neighbours, Cheap: r.cheap,
		Origin: func(_ context.Context, p []byte, off uint32) error {
			copy(p, noise[i+int(off):])
			missed = true
			return nil
		}}, p, uint32(off))
	if err != nil || !bytes.HasPrefix(noise[i+off:], p) {
		r.t.Errorf("chunk %d, %d bytes at %d are wrong: %v", i, n, off, err)
	}
	return missed
}

func (r *rig) misses(i int) bool { return r.read(i, 0, length) }

func TestRightAndBoundedThroughPowerCuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 << 20
		key, _ := diskkey.Generate()
		fs := disk.NewMemory(0)
		var damaged int64
		for round := range uint64(12) {
			r := start(t, fs, diskcache.Options{Limit: limit, Key: []*diskkey.Key{nil, key}[round/3%2]})
			var wg sync.WaitGroup
			for worker := range uint64(4) {
				wg.Go(func() {
					rng := rand.New(rand.NewPCG(round, worker))
					for range 40 {
						off := rng.IntN(length)
						r.read(rng.IntN(10), off, rng.IntN(length-off+1))
					}
				})
			}
			wg.Wait()
			if s := r.Stats(); s.Hits == 0 || s.Used > limit || fs.Used() > s.Used {
				t.Fatalf("%+v, %d bytes on the disk", s, fs.Used())
			}
			damaged += r.Stats().Damaged
			fs = fs.Crash(rand.New(rand.NewPCG(round, 9)))
		}
		if damaged == 0 {
			t.Error("the power cuts damaged nothing")
		}
	})
}

func TestKeepsWhatIsUsedOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, _ := diskkey.Generate()
		fs, o := disk.NewMemory(0), diskcache.Options{Limit: 4 * length, Key: key}
		r := start(t, fs, o)
		for i := range 20 {
			if !r.misses(i) || r.misses(0) {
				t.Fatalf("chunk %d displaced the one in use", i)
			}
		}
		if r = start(t, fs.Kill(), o); r.misses(0) || r.misses(19) || !r.misses(1) {
			t.Error("the cache holds something else after a restart")
		}
	})
}

func TestGivesRoomBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := disk.NewMemory(10 << 20)
		if _, err := fs.Create("not ours"); err != nil {
			t.Fatal(err)
		}
		r := start(t, fs, diskcache.Options{Limit: 1 << 30, KeepFree: 8 << 20})
		for i := range 20 {
			r.misses(i)
		}
		if used := fs.Used(); used < 1<<20 || used > 2<<20 {
			t.Errorf("it took %d of 2 MiB to spare", used)
		}
		fs.SetCapacity(8 << 20)
		<-time.After(6 * time.Second)
		if names, _ := fs.List(); len(names) != 1 {
			t.Errorf("a full disk holds %v", names)
		}
	})
}

func TestFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := disk.NewMemory(0)
		r := start(t, fs, diskcache.Options{Limit: 1 << 30})
		for i, op := range []disk.Op{disk.OpRead, disk.OpWrite} {
			mend := fs.Inject(disk.Fault{Op: op, Err: syscall.EIO})
			if r.misses(i); !r.misses(i) {
				t.Error("a hit on a broken disk")
			}
			mend()
			<-time.After(time.Minute)
			if r.misses(i); r.misses(i) {
				t.Error("the cache did not recover")
			}
		}
	})
}

type caller rpc.Handler

func (c caller) Call(ctx context.Context, node honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	return c(ctx, node, m, req)
}

func TestNeighbours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silent, warm = 1, 2
		o := diskcache.Options{Limit: 1 << 30}
		r, other := start(t, disk.NewMemory(0), o), start(t, disk.NewMemory(0), o)
		flip := false
		r.neighbours = []honeyant.NodeID{silent, warm}
		r.Neighbours.Calls = caller(func(ctx context.Context, node honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			if node == silent {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			got, err := other.Cache.Serve(ctx, 0, m, req)
			if flip && len(got) > 100 {
				got[100] ^= 1
			}
			return got, err
		})
		other.misses(1)
		other.misses(2)
		other.read(3, 0, 256<<10)
		began := time.Now()
		if r.misses(1) || time.Since(began) > 0 {
			t.Error("the neighbour's cache was not used at once")
		}
		if !r.misses(3) || r.Stats().Misses != length-256<<10 {
			t.Errorf("the neighbour has a part: %+v", r.Stats())
		}
		if flip = true; !r.misses(2) {
			t.Error("damaged frames were taken")
		}
		for i := range 10 {
			r.misses(10 + i)
		}
		if took := time.Since(began); took > 200*time.Millisecond {
			t.Errorf("a silent neighbour cost %v", took)
		}
	})
}

func TestCheapScansAreKeptOnlyWhenRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, disk.NewMemory(0), diskcache.Options{Limit: 10 * length})
		r.cheap = true
		missed := [...]bool{r.misses(0), r.misses(0), r.misses(0), r.read(1, 0, 20_000), r.read(1, 0, 20_000)}
		if missed != [...]bool{true, true, false, true, false} {
			t.Errorf("three scans and two shorter reads missed: %v", missed)
		}
	})
}

func TestSmallReadsBringTheirFrameOnlyIfNearbyOrDear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const page, frame = 4096, honeyant.FrameSize
		r := start(t, disk.NewMemory(0), diskcache.Options{Limit: 10 * length})
		for i, step := range []struct {
			chunk, off, fetched int
			cheap               bool
		}{
			{0, page, page, true},
			{0, 4*frame + page, page, true},
			{1, page, page, true},
			{0, frame + page, frame, true},
			{0, frame, 0, true},
			{2, page, frame, false},
			{2, 2 * page, 0, true},
		} {
			before := r.Stats()
			r.cheap = step.cheap
			r.read(step.chunk, step.off, page)
			after := r.Stats()
			if fetched := int(after.Misses - before.Misses); fetched != step.fetched || (after.Used > before.Used) != (fetched == frame) {
				t.Errorf("read %d fetched %d bytes and stored %d", i, fetched, after.Used-before.Used)
			}
		}
	})
}

func TestHangingDiskDelaysOnlyOneRead(t *testing.T) {
	for _, op := range []disk.Op{disk.OpOpen, disk.OpRead, disk.OpCreate, disk.OpWrite} {
		synctest.Test(t, func(t *testing.T) {
			fs := disk.NewMemory(0)
			r := start(t, fs, diskcache.Options{Limit: 8 << 20})
			r.misses(0)
			thaw := make(chan struct{})
			fs.Inject(disk.Fault{Op: op, Until: thaw})
			began := time.Now()
			for i := range 10 {
				r.misses(i)
			}
			if took := time.Since(began); took != time.Second {
				t.Errorf("%s hangs: the reads took %v", op, took)
			}
			close(thaw)
			synctest.Wait()
			r.misses(1) // completes what was left behind
			if r.misses(0) || r.misses(1) || r.Stats().Damaged > 0 {
				t.Errorf("%s has hung: the cache does not recover: %+v", op, r.Stats())
			}
		})
	}
}
