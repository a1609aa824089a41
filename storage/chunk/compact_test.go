package chunk_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

func upgraded(t testing.TB, fs disk.FS, o chunk.Options) *chunk.Store {
	t.Helper()
	s := open(t, fs, o)
	must(t, s.Upgrade())
	s.EnableBlockCRCs()
	return s
}

func filesOf(t testing.TB, fs disk.FS, suffix string) (names []string) {
	t.Helper()
	all, err := fs.List()
	must(t, err)
	for _, name := range all {
		if strings.HasSuffix(name, suffix) {
			names = append(names, name)
		}
	}
	return names
}

// rest lets a store do its upkeep, on a simulated clock.
func rest() {
	time.Sleep(time.Minute)
	synctest.Wait()
}

// population is the chunks that a test has put and not deleted.
type population struct {
	t      *testing.T
	length func(i int) int
	gens   map[int]honeyant.Generation
	puts   int
}

func populate(t *testing.T, s *chunk.Store, n int, length func(int) int) *population {
	p := &population{t: t, length: length, gens: map[int]honeyant.Generation{}}
	for ; p.puts < n; p.puts++ {
		gen, err := put(s, idOf(p.puts), mixed(p.puts, length(p.puts)))
		if errors.Is(err, honeyant.NoSpace) {
			break
		}
		must(t, err)
		p.gens[p.puts] = gen
	}
	return p
}

// thin keeps one chunk in n.
func (p *population) thin(s *chunk.Store, n int) {
	for i := range p.puts {
		if i%n != 0 {
			must(p.t, s.Delete(ctx, idOf(i), p.gens[i]))
			delete(p.gens, i)
		}
	}
}

// check reads all by their first generations, and returns their bytes.
func (p *population) check(s *chunk.Store) (live int64) {
	p.t.Helper()
	var sums [chunk.Buckets]uint64
	for i := range p.puts {
		if gen, ok := p.gens[i]; ok {
			check(p.t, s, idOf(i), gen, mixed(i, p.length(i)))
			sums[chunk.BucketOf(idOf(i))] ^= chunk.InventoryHash(idOf(i), gen)
			live += int64(p.length(i))
		} else if _, err := s.Stat(idOf(i), 0); !errors.Is(err, honeyant.NotExist) {
			p.t.Fatalf("deleted chunk %d: %v", i, err)
		}
	}
	if n := s.Usage().Chunks; n != len(p.gens) || s.Buckets() != sums {
		p.t.Fatalf("%d chunks, want %d, or the inventory is wrong", n, len(p.gens))
	}
	return live
}

func TestSpaceComesBack(t *testing.T) {
	of := func(n int) func(int) int { return func(i int) int { return n + i%100 } }
	for name, c := range map[string]struct {
		fs          *disk.Memory
		options     chunk.Options
		old         bool // filled before the upgrade
		count, keep int
		length      func(int) int
	}{
		"log lines of an earlier release":   {fs: disk.NewMemory(0), old: true, count: 1200, keep: 400, length: of(100)},
		"small files of an earlier release": {fs: disk.NewMemory(0), old: true, count: 800, keep: 1, length: of(5000)},
		"small files saved again":           {fs: disk.NewMemory(0), count: 2000, keep: 3, length: of(5000)},
		"compressed and encrypted":          {fs: disk.NewMemory(0), options: encoded, count: 300, keep: 4, length: func(i int) int { return []int{9000, 20_000, 100_000, 30_000, 300_000}[i%5] }},
		"large chunks without holes":        {fs: disk.NewMemory(0).WithoutHoles(), count: 30, keep: 3, length: of(500_000)},
		"a full disk without holes":         {fs: disk.NewMemory(24 << 20).WithoutHoles(), count: 9999, keep: 2, length: of(50_000)},
		"an old full disk without holes":    {fs: disk.NewMemory(24 << 20).WithoutHoles(), old: true, count: 9999, keep: 2, length: of(300_000)},
		"a full store":                      {fs: disk.NewMemory(0), options: chunk.Options{Capacity: 16 << 20}, count: 9999, keep: 2, length: of(20_000)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, c.fs, c.options)
				if !c.old {
					must(t, s.Upgrade())
				}
				p := populate(t, s, c.count, c.length)
				p.thin(s, c.keep)
				if c.old {
					must(t, s.Close())
					s = upgraded(t, c.fs, c.options)
				}
				before := c.fs.Used()
				rest()
				live, held, u := p.check(s), c.fs.Used(), s.Usage()
				t.Logf("%d live bytes: %d on disk before, %d after; %+v", live, before, held, u)
				if held > live+live/7+2300<<10 || u.Failing {
					t.Errorf("%d bytes are held for %d", held, live)
				}
				if u.Used > held+held/20 || u.Used < held-1100<<10 || u.Used-u.Waste > live+100*int64(len(p.gens)) {
					t.Errorf("the disk has %d bytes: %+v", held, u)
				}
				if left := filesOf(t, c.fs, ".idx"); left != nil {
					t.Errorf("%v stay", left)
				}
				steps := c.fs.Steps()
				if rest(); c.fs.Steps() != steps {
					t.Error("an idle store writes")
				}
				p.check(open(t, c.fs.Crash(rng(1)), c.options))
				must(t, s.Close())
				must(t, c.fs.Remove("INDEX"))
				p.check(open(t, c.fs, c.options))
			})
		})
	}
}

// More chunks than a segment takes or memory keeps are found without the index, which shrinks with
// them.
func TestManyTinyChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunks, kept = 50_000, 1000
		fs := disk.NewMemory(0)
		s := upgraded(t, fs, chunk.Options{})
		for i := range chunks {
			mustPut(t, s, idOf(i), []byte("a line"))
		}
		sums := s.Buckets()
		must(t, s.Close())
		must(t, fs.Remove("INDEX"))
		s = open(t, fs, chunk.Options{})
		if u := s.Usage(); u.Chunks != chunks || s.Buckets() != sums || u.MemoryBytes > 5<<20 {
			t.Fatalf("%+v, or the inventory has changed", u)
		}
		for i := range chunks {
			if i%kept != 0 {
				must(t, s.Delete(ctx, idOf(i), 0))
			}
		}
		rest()
		for i := 0; i < chunks; i += kept {
			check(t, s, idOf(i), 0, []byte("a line"))
		}
		if u := s.Usage(); u.Chunks != chunks/kept || fs.Used() > 1200<<10 {
			t.Errorf("%d bytes on disk: %+v", fs.Used(), u)
		}
	})
}

// Until the upgrade, a machine may go back to a release that knows only these files.
func TestNothingNewBeforeTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := disk.NewMemory(0)
		s := open(t, fs, small)
		populate(t, s, 300, func(int) int { return 100 }).thin(s, 10)
		rest()
		must(t, s.Close())
		for _, name := range filesOf(t, fs, "") {
			known := name == "STORE" || strings.HasSuffix(name, ".seg") || strings.HasSuffix(name, ".idx")
			if !known || string(raw(t, fs, name)[8:12]) != "\x00\x01\x00\x00" {
				t.Errorf("%s has another format", name)
			}
		}
	})
}

func TestSegmentsOfManyStartsAreJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := disk.NewMemory(0)
		for i := range 60 {
			s := upgraded(t, fs, small)
			mustPut(t, s, idOf(i), content(i, 100))
			rest()
			must(t, s.Close())
		}
		if names := filesOf(t, fs, ""); len(names) > 25 {
			t.Errorf("%d files: %v", len(names), names)
		}
		s := open(t, fs, small)
		for i := range 60 {
			check(t, s, idOf(i), 0, content(i, 100))
		}
	})
}

// TestCrashAmidUpkeep cuts the power at every step of an upgrade, and of checkpoints, merges and
// compactions between puts and deletes [C10, C11].
func TestCrashAmidUpkeep(t *testing.T) {
	stride := int64(1)
	if testing.Short() {
		stride = 11
	}
	for seed := range *seeds {
		for cut := int64(1); crashAmidUpkeep(t, seed, cut); cut += stride {
		}
	}
}

func crashAmidUpkeep(t *testing.T, seed uint64, cut int64) bool {
	fs, random := disk.NewMemory(0), rng(seed)
	h, o := newHistory(), small
	if h.longest = 100 << 10; seed%2 == 1 {
		o = encoded
		o.SegmentSize, h.content, h.longest = 1<<20, mixed, 400<<10
	}
	if seed%4 == 2 {
		fs.WithoutHoles()
	}
	fs.CutPower(cut)
	all := func(steps ...func() error) error {
		for _, step := range steps {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	}
	s, err := chunk.Open(fs, o)
	work := func() error { return h.work(s, random, 7) }
	checkpoint := func() error { return chunk.Checkpoint(s) }
	compact := func(step int64) func() error { return func() error { return chunk.CompactAll(s, step) } }
	if err == nil {
		err = all(work, work, s.Upgrade, work, checkpoint, work, compact(70_000), work, checkpoint, work, compact(1<<20), work, s.Close)
		_ = s.Close()
	}
	if err != nil && strings.HasPrefix(err.Error(), "FAULT") {
		t.Fatalf("seed %d cut %d: %v", seed, cut, err)
	}
	whole := err == nil && fs.Steps() < cut
	verify := func() error {
		for n, sum := range s.Buckets() {
			if sum != 0 {
				s.Bucket(n) // as the leader does with those that differ
			}
		}
		return h.verify(s)
	}
	crashes := rand.New(rand.NewPCG(seed, uint64(cut)))
	for round := range 3 {
		if round == 0 && cut%3 == 0 {
			fs = fs.Kill()
		} else {
			fs = fs.Crash(crashes)
		}
		if s != nil {
			_ = s.Close() // of the disk from before
		}
		if round == 2 || round == 0 && cut%4 == 0 {
			_ = fs.Remove("INDEX") // the segments alone tell the same
		}
		if s, err = chunk.Open(fs, o); err == nil {
			err = all(verify, func() error { return h.settle(s) }, verify)
		}
		if err == nil && round == 0 {
			err = all(s.Upgrade, work, compact(1<<20), work, verify)
		}
		if err != nil {
			t.Fatalf("seed %d cut %d round %d: %v", seed, cut, round, err)
		}
	}
	must(t, s.Close())
	return !whole
}

// A chunk that is deleted while it is copied stays deleted, wherever the power goes.
func TestDeleteDuringCompaction(t *testing.T) {
	for cut, whole := int64(1), false; !whole; cut++ {
		synctest.Test(t, func(t *testing.T) {
			fs := disk.NewMemory(0)
			s := upgraded(t, fs, small)
			p := populate(t, s, 20, func(int) int { return 3000 })
			p.thin(s, 2)
			copied, done := make(chan struct{}), make(chan error)
			fs.Inject(disk.Fault{Op: disk.OpSync, Pattern: "*.new", Until: copied})
			go func() { done <- chunk.CompactAll(s, 1<<20) }()
			synctest.Wait()
			p.thin(s, 4)
			fs.CutPower(cut)
			close(copied)
			if whole = <-done == nil; whole {
				p.check(s)
			}
			for seed := range uint64(4) {
				after := fs.Crash(rng(seed))
				if seed%2 == 1 {
					_ = after.Remove("INDEX")
				}
				p.check(open(t, after, small))
			}
		})
	}
}

// What was being written at a checkpoint is found after a crash.
func TestWritersAcrossACheckpoint(t *testing.T) {
	fs := disk.NewMemory(0)
	s := upgraded(t, fs, chunk.Options{Streams: 2})
	length := func(i int) int { return []int{100, 300_000, 70_000}[i%3] }
	var writers []*chunk.Writer
	for i := range 6 {
		w, err := s.Create(idOf(i), uint32(length(i)+9000))
		must(t, err)
		writers = append(writers, w)
	}
	must(t, chunk.Checkpoint(s))
	p := &population{t: t, length: length, gens: map[int]honeyant.Generation{}, puts: 12}
	for i := 5; i >= 0; i-- {
		_, err := writers[i].Write(mixed(i, length(i)))
		must(t, err)
		if i == 4 {
			writers[i].Abort()
		} else {
			p.gens[i], _, err = writers[i].Commit(ctx)
			must(t, err)
		}
		p.gens[6+i] = mustPut(t, s, idOf(6+i), mixed(6+i, length(i)))
	}
	p.check(open(t, fs.Crash(rng(1)), chunk.Options{}))
}

// A delete that a killed process did not sync is durable once it is repeated [C1].
func TestDeleteAgainAfterAKill(t *testing.T) {
	for seed := range uint64(8) {
		fs := disk.NewMemory(0)
		s := upgraded(t, fs, small)
		gen := mustPut(t, s, idOf(1), content(1, 100))
		mustPut(t, s, idOf(2), content(2, 100))
		must(t, s.Close())
		s = open(t, fs, small)
		fs.CutPower(2)
		if s.Delete(ctx, idOf(1), gen) == nil {
			t.Fatal("deleted without a sync")
		}
		fs = fs.Kill()
		must(t, open(t, fs, small).Delete(ctx, idOf(1), gen))
		if _, err := open(t, fs.Crash(rng(seed)), small).Stat(idOf(1), 0); !errors.Is(err, honeyant.NotExist) {
			t.Fatal(err)
		}
	}
}

func TestCompactionKeepsDamage(t *testing.T) {
	for name, c := range map[string]struct {
		off    int64
		copied bool
	}{"body": {2000, true}, "head": {26, false}, "mark": {0, false}} {
		t.Run(name, func(t *testing.T) {
			fs := disk.NewMemory(0)
			s := upgraded(t, fs, encrypted)
			p := populate(t, s, 20, func(int) int { return 3000 })
			p.thin(s, 2)
			file, off := chunk.Where(s, idOf(4))
			must(t, s.Close())
			scribble(t, fs, file, off+c.off, []byte("damage"))
			s = open(t, fs, encrypted)
			if err := chunk.CompactAll(s, 1<<20); (err == nil) != c.copied {
				t.Fatalf("compaction: %v", err)
			}
			if _, err := s.Verify(ctx, idOf(4), p.gens[4]); !errors.Is(err, honeyant.Corrupt) {
				t.Fatalf("verify: %v", err)
			}
			if _, err := s.ReadAt(idOf(4), p.gens[4], make([]byte, 1), 0); !errors.Is(err, honeyant.Corrupt) {
				t.Fatalf("read: %v", err)
			}
			if list := s.Bucket(chunk.BucketOf(idOf(4))); len(list) != 1 || list[0].Suspect == c.copied || list[0].ID.IsZero() != (name == "head") {
				t.Fatalf("listed as %+v", list)
			}
			p.gens[4] = mustPut(t, s, idOf(4), mixed(4, 3000))
			must(t, chunk.CompactAll(s, 1<<20))
			if now, _ := chunk.Where(s, idOf(2)); now == file {
				t.Error("the segment stays after the repair")
			}
			p.check(s)
		})
	}
}

// Each operation of a compaction fails in turn. A full disk, or a read that fails, is no reason to
// give the store up.
func TestCompactionMeetsErrors(t *testing.T) {
	for op, errno := range map[disk.Op]error{
		disk.OpWrite: syscall.ENOSPC, disk.OpCreate: syscall.ENOSPC, disk.OpRead: syscall.EIO,
		disk.OpSync: syscall.EIO, disk.OpSyncDir: syscall.EIO, disk.OpRename: syscall.EIO, disk.OpRemove: syscall.EIO, disk.OpTruncate: syscall.EIO,
	} {
		for nth := 1; nth < 10; nth++ {
			fs := disk.NewMemory(0)
			s := upgraded(t, fs, small)
			p := populate(t, s, 12, func(int) int { return 3000 })
			p.thin(s, 2)
			mend := fs.Inject(disk.Fault{Op: op, Nth: nth, Err: errno})
			_ = chunk.CompactAll(s, 10_000)
			mend()
			p.check(s)
			if errno == syscall.ENOSPC || op == disk.OpRead {
				must(t, chunk.CompactAll(s, 10_000))
				p.thin(s, 4)
				if left := filesOf(t, fs, ".new"); left != nil {
					t.Errorf("%s %d: %v stay", op, nth, left)
				}
			}
			p.check(open(t, fs.Crash(rng(uint64(nth))), small))
		}
	}
}

func TestDamagedIndexIsRebuilt(t *testing.T) {
	for _, place := range []string{"checkpoint", "fences", "page", "lost run", "lost segment"} {
		t.Run(place, func(t *testing.T) {
			fs := disk.NewMemory(0)
			s := upgraded(t, fs, small)
			p := populate(t, s, 30, func(int) int { return 20_000 })
			p.thin(s, 2)
			must(t, chunk.CompactAll(s, 100_000))
			must(t, chunk.Checkpoint(s))
			if place == "lost segment" {
				lost, _ := chunk.Where(s, idOf(0))
				for i := range p.gens {
					if file, _ := chunk.Where(s, idOf(i)); file == lost {
						delete(p.gens, i)
					}
				}
				must(t, fs.Remove(lost))
			}
			must(t, s.Close())
			switch run := filesOf(t, fs, ".run")[0]; place {
			case "checkpoint":
				scribble(t, fs, "INDEX", 5000, []byte("damage"))
			case "fences":
				scribble(t, fs, run, 4096+16, []byte("damage"))
			case "lost run":
				must(t, fs.Remove(run))
			case "page":
				scribble(t, fs, run, 20, []byte("damage"))
				s = open(t, fs, small)
				for i := range p.gens {
					if _, err := s.Stat(idOf(i), 0); !errors.Is(err, honeyant.Unavailable) || !s.Usage().Failing {
						t.Fatalf("chunk %d: %v", i, err)
					}
				}
				must(t, s.Close())
			}
			p.check(open(t, fs, small))
		})
	}
}

// What the disk did not show at one start is found at the next, whatever checkpoints lie between.
func TestUnreadableAfterACrashLosesNothing(t *testing.T) {
	for first := range 4 {
		fs := disk.NewMemory(0)
		s := upgraded(t, fs, small)
		mustPut(t, s, idOf(0), content(0, 5000))
		must(t, chunk.Checkpoint(s))
		gen := mustPut(t, s, idOf(1), content(1, 5000))
		fs = fs.Crash(rng(1))
		for nth := range 3 {
			fs.Inject(disk.Fault{Op: disk.OpRead, Pattern: "*.seg", Nth: first + nth + 1, Err: syscall.EIO})
		}
		s = open(t, fs, small)
		mustPut(t, s, idOf(2), content(2, 5000))
		must(t, s.Close())
		s = open(t, fs.Kill(), small)
		check(t, s, idOf(1), gen, content(1, 5000))
		if n := s.Usage().Chunks; n != 3 {
			t.Fatal(n, "chunks")
		}
	}
}

func TestUpgradedStoreOpensOnADiskThatTakesNothing(t *testing.T) {
	fs := disk.NewMemory(0)
	s := upgraded(t, fs, small)
	p := populate(t, s, 20, func(int) int { return 3000 })
	must(t, chunk.Checkpoint(s))
	fs = fs.Crash(rng(1))
	for _, op := range []disk.Op{disk.OpCreate, disk.OpWrite, disk.OpSync, disk.OpSyncDir, disk.OpRemove, disk.OpTruncate} {
		fs.Inject(disk.Fault{Op: op, Err: syscall.EIO})
	}
	s = open(t, fs, small)
	if p.check(s); !s.Usage().Failing {
		t.Error("it is not failing")
	}
}

// Readers, scrubs and inventories never notice that a chunk moves [C7].
func TestReadsBesideCompaction(t *testing.T) {
	fs := disk.NewMemory(0)
	s := upgraded(t, fs, small)
	var wg sync.WaitGroup
	var working atomic.Int32
	working.Store(4)
	for worker := range 4 {
		wg.Go(func() {
			defer working.Add(-1)
			r, gens := rng(uint64(worker)), map[int]honeyant.Generation{}
			for range 600 {
				i := worker*100 + r.IntN(12)
				want := content(i, 500+i%12*3000)
				var err error
				switch gen, got := gens[i], make([]byte, len(want)); {
				case gen == 0:
					if _, err = s.Stat(idOf(i), 0); errors.Is(err, honeyant.NotExist) {
						gens[i], err = put(s, idOf(i), want)
					} else {
						err = fmt.Errorf("deleted, but: %v", err)
					}
				case r.IntN(4) == 0:
					err, gens[i] = s.Delete(ctx, idOf(i), gen), 0
				default:
					if _, err = s.ReadAt(idOf(i), gen, got, 0); err == nil {
						_, err = s.Verify(ctx, idOf(i), gen)
					}
					if list := s.Bucket(chunk.BucketOf(idOf(i))); len(list) == 0 || list[0].Suspect || string(got) != string(want) {
						err = errors.Join(err, fmt.Errorf("wrong bytes, or listed as %+v", list))
					}
				}
				if err != nil {
					t.Errorf("chunk %d: %v", i, err)
					return
				}
			}
		})
	}
	for n := 0; working.Load() > 0; n++ {
		if err := errors.Join(chunk.CompactAll(s, int64(40_000<<(n%3))), chunk.Checkpoint(s)); err != nil {
			t.Error(err)
			break
		}
	}
	wg.Wait()
	sums := s.Buckets()
	must(t, s.Close())
	must(t, fs.Remove("INDEX"))
	if open(t, fs, small).Buckets() != sums {
		t.Error("the segments tell otherwise than the index")
	}
}
