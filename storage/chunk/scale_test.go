package chunk

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/storage/disk"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// platter counts what a hard disk would do. Its first segments exist only in name, until they are
// opened: then they get the header and state of their first record.
type platter struct {
	disk.FS
	segments, each int // made up, and records in each

	seeks, written, open atomic.Int64
}

const (
	seekBytes   = 1 << 20 // transferred in the time of a seek
	blockNames  = 100     // in a block of a directory
	madeUpBytes = honeyant.ChunkSize + metaSize
)

func madeUpID(n int) honeyant.ChunkID { return honeyant.NewChunkID(1, 9, uint64(n)) }

func (p *platter) List() ([]string, error) {
	names, err := p.FS.List()
	for n := 1; n <= p.segments; n++ {
		names = append(names, segmentName(uint64(n)))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	p.seeks.Add(int64(1 + len(names)/blockNames))
	return names, err
}

func (p *platter) Open(name string) (disk.File, error) {
	if n, is := parseName(name, ".seg"); is && n <= uint64(p.segments) {
		if f, err := p.FS.Create(name); err == nil {
			r := record{id: madeUpID(int(n-1) * p.each), gen: generation(n, 1), sectors: madeUpBytes / sectorSize, status: live, crcs: make([]uint32, 64)}
			r.sum = SumOfCRCs(honeyant.ChunkSize, r.crcs)
			b := make([]byte, metaSize)
			r.encodeHeader(b, saltSeed(0))
			r.encodeState(b[sectorSize:], saltSeed(0))
			_, _ = f.WriteAt(b, sectorSize)
			_, _, _ = f.Sync(), f.Close(), p.FS.SyncDir()
		}
	}
	return p.count(p.FS.Open(name))
}

func (p *platter) Create(name string) (disk.File, error) {
	f, err := p.count(p.FS.Create(name))
	if err == nil {
		f.(*platterFile).hollow = strings.HasSuffix(name, ".seg") && p.segments > 0
	}
	return f, err
}

func (p *platter) count(f disk.File, err error) (disk.File, error) {
	if p.seeks.Add(1); err != nil {
		return nil, err
	}
	p.open.Add(1)
	return &platterFile{File: f, p: p}, nil
}

func (p *platter) SyncDir() error { p.seeks.Add(2); return p.FS.SyncDir() }

func (p *platter) Remove(name string) error { p.seeks.Add(1); return p.FS.Remove(name) }

func (p *platter) Space() (disk.Space, error) { return disk.Space{Total: 1 << 50, Free: 1 << 49}, nil }

type platterFile struct {
	disk.File
	p      *platter
	hollow bool // bodies are not kept
}

func (f *platterFile) ReadAt(b []byte, off int64) (int, error) {
	f.p.seeks.Add(1 + int64(len(b))/seekBytes)
	return f.File.ReadAt(b, off)
}

func (f *platterFile) WriteAt(b []byte, off int64) (int, error) {
	f.p.seeks.Add(1 + int64(len(b))/seekBytes)
	f.p.written.Add(((off+int64(len(b))-1)/sectorSize - off/sectorSize + 1) * sectorSize)
	if f.hollow && len(b) > metaSize {
		_, err := f.File.WriteAt(b[:metaSize], off)
		return len(b), err
	}
	return f.File.WriteAt(b, off)
}

func (f *platterFile) Reserve(int64, int64) error { return nil }

func (f *platterFile) Sync() error { f.p.seeks.Add(2); return f.File.Sync() }

func (f *platterFile) Close() error { f.p.open.Add(-1); return f.File.Close() }

// makeUp enters chunks into a new store as commits do, without their records. It returns the most
// memory that the index took.
func makeUp(t *testing.T, p *platter, chunks, each int) (s *Store, memory int64) {
	s, err := Open(p, Options{Streams: 1})
	ok(t, err)
	ok(t, s.Upgrade())
	k := &s.keeper
	k.turn <- struct{}{}
	defer k.turn.Give()
	p.segments, p.each = chunks/each, each
	for n := range p.segments {
		r := &row{number: uint64(n + 1), end: sectorSize + int64(each)*madeUpBytes, sealed: true}
		s.mu.Lock()
		s.segments.add(r)
		for i := range each {
			gen := r.address(sectorSize + int64(i)*madeUpBytes)
			e := slot{hashID(madeUpID(n*each + i)), uint64(gen)}
			s.index.insert(entry{e, gen})
			s.segments.count(r, e, madeUpBytes, 1)
		}
		s.next, k.dirty = r.number+1, true
		due := k.due()
		s.mu.Unlock()
		if due {
			memory = max(memory, s.Usage().MemoryBytes)
			ok(t, k.flush())
		}
	}
	ok(t, k.flush())
	return s, memory
}

func putZeros(t *testing.T, s *Store, id honeyant.ChunkID, n int) {
	w, err := s.Create(id, uint32(n))
	ok(t, err)
	_, err = w.Write(zeros[:n])
	ok(t, err)
	_, _, err = w.Commit(context.Background())
	ok(t, err)
}

func TestScaleStartAndStop(t *testing.T) {
	const mostSeeks = 1500 // 15 s
	sizes := scaletest.Sizes{Unit: "chunks of 4 MiB", Short: 12_800, Full: 102_400, Synthesised: "the segments, but not their index; seeks are counted"}
	scaletest.Flat(t, sizes, func(t *testing.T, chunks int) scaletest.Costs {
		fs := disk.NewMemory(0)
		p := &platter{FS: fs}
		s, _ := makeUp(t, p, chunks, 64)
		for n := range p.segments / 10 {
			ok(t, s.Delete(context.Background(), madeUpID(10*n*64), 0))
		}
		// The worst moment for a crash: just before a checkpoint is due.
		s.keeper.turn <- struct{}{}
		ok(t, s.keeper.flush())
		const puts = maxDebt / smallChunk
		for n := range puts {
			putZeros(t, s, madeUpID(chunks+n), smallChunk)
		}
		crashed := fs.Crash(rand.New(rand.NewPCG(1, 1)))
		costs := scaletest.Costs{}
		s.mu.Lock()
		s.keeper.blocked = true // leaves that checkpoint to Close
		s.mu.Unlock()
		s.keeper.turn.Give()
		p.seeks.Store(0)
		ok(t, s.Close())
		costs["seeks of a stop"] = float64(p.seeks.Load())
		for name, fs := range map[string]*disk.Memory{"seeks of a start": fs, "seeks of a start after a crash": crashed} {
			again := &platter{FS: fs, segments: p.segments, each: p.each}
			s, err := Open(again, Options{})
			ok(t, err)
			_, err = s.Stat(madeUpID(64), 0)
			ok(t, err)
			costs[name] = float64(again.seeks.Load())
			if n := s.Usage().Chunks; n != chunks-p.segments/10+puts {
				t.Errorf("%d chunks", n)
			}
			ok(t, s.Close())
		}
		for name, n := range costs {
			if n > mostSeeks {
				t.Errorf("%v %s", n, name)
			}
		}
		t.Logf("%v seeks of a clean start", costs["seeks of a start"])
		delete(costs, "seeks of a start") // nearly all of them list the directory, which does grow
		return costs
	})
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // for pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestScaleIndex(t *testing.T) {
	const mostMemory = 10 << 20
	for name, c := range map[string]struct{ each, full int }{"chunks of 4 MiB": {64, 524_288}, "small chunks": {10_000, 1_000_000}} {
		t.Run(name, func(t *testing.T) {
			sizes := scaletest.Sizes{Unit: name, Short: 10_000, Full: c.full, Synthesised: "the segments, but not their index"}
			scaletest.Linear(t, sizes, func(t *testing.T, chunks int) scaletest.Costs {
				p := &platter{FS: disk.NewMemory(0)}
				s, most := makeUp(t, p, chunks, c.each)
				ok(t, s.Close())
				ok(t, p.FS.SyncDir()) // frees the files that were removed
				written, closed, before := p.written.Load(), s, heap()
				s, err := Open(p, Options{})
				ok(t, err)
				defer s.Close()
				held := heap() - before
				runtime.KeepAlive(closed)
				for n := range min(p.segments, MaxOpenSegments+30) {
					_, err := s.Stat(madeUpID(n*c.each), 0)
					ok(t, err)
				}
				t.Logf("%d bytes of heap after a start, %d files open, %d bytes written for each chunk", held, p.open.Load(), written/int64(chunks))
				if max(held, most) > mostMemory || p.open.Load() > MaxOpenSegments+10 {
					t.Errorf("%d bytes of memory, %d files open", max(held, most), p.open.Load())
				}
				return scaletest.Costs{"bytes of memory": float64(most)}
			})
		})
	}
}

// A line of a log costs a page to write and a page to delete, and little to keep.
func TestCostOfASmallChunk(t *testing.T) {
	p := &platter{FS: disk.NewMemory(0)}
	s, err := Open(p, Options{})
	ok(t, err)
	defer s.Close()
	ok(t, s.Upgrade())
	const lines = 2000
	for n := range lines {
		putZeros(t, s, madeUpID(n), 100)
	}
	put, kept := p.written.Swap(0)/lines, s.Usage().Used/lines
	for n := range lines {
		ok(t, s.Delete(context.Background(), madeUpID(n), 0))
	}
	deleted := p.written.Load() / lines
	t.Logf("bytes for each: %d written, %d kept, %d written to delete it", put, kept, deleted)
	if put > 5000 || kept > 200 || deleted > 4200 {
		t.Error("too many")
	}
}
