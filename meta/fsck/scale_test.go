package fsck

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta/record"
)

// synthesise writes a volume whose directories have 1,000 files each. Ten files share a chunk, and
// their data IDs are in no order. files is a multiple of 1,000.
func synthesise(t *testing.T, db kv.DB, files int) {
	const v, perDir, perChunk, size = honeyant.MainVolume, 1000, 10, 5000
	var b kv.Batch
	flush := func() {
		if err := db.Apply(&b); err != nil {
			t.Fatal(err)
		}
		b = kv.Batch{}
	}
	put := func(key []byte, fields func(*wire.Codec)) {
		if b.Put(key, wire.Newest.Marshal(fields)); b.Len() == 2000 {
			flush()
		}
	}
	dirs := files / perDir
	dir := func(n int) honeyant.Ino { return honeyant.Ino(2 + n) }
	file := func(n int) honeyant.Ino { return dir(dirs + n) }
	chunk := func(n int) honeyant.ChunkID { return honeyant.NewChunkID(1, 1, uint64(1+n/perChunk)) }
	inode := func(i record.Inode) { put(record.InoKey(record.TabInode, v, i.Attr.Ino), i.Fields) }
	for n := 0; n < files; n += perChunk {
		put(record.ChunkKey(record.TabChunk, v, chunk(n)), (&record.Chunk{Sum: honeyant.ChunkSum{Length: perChunk * size}, Count: perChunk}).Fields)
	}
	for n := range dirs {
		put(record.DentryKey(v, honeyant.RootIno, fmt.Sprint(n)), (&record.Dentry{Ino: dir(n), Type: honeyant.ModeDir}).Fields)
	}
	for n := range files {
		put(record.DentryKey(v, dir(n/perDir), fmt.Sprint("mail-", n)), (&record.Dentry{Ino: file(n), Type: honeyant.ModeFile}).Fields)
	}
	for n := range files {
		put(record.ExtentKey(v, record.DataID(1+n), 0), (&record.Extent{Length: size, Chunk: chunk(n), ChunkOffset: uint32(n % perChunk * size)}).Fields)
	}
	inode(record.Inode{Attr: honeyant.Attr{Ino: honeyant.RootIno, Mode: honeyant.ModeDir, Nlink: uint32(2 + dirs)}, Parent: honeyant.RootIno})
	for n := range dirs {
		inode(record.Inode{Attr: honeyant.Attr{Ino: dir(n), Mode: honeyant.ModeDir, Nlink: 2}, Parent: honeyant.RootIno, Name: fmt.Sprint(n)})
	}
	for n := range files {
		inode(record.Inode{Attr: honeyant.Attr{Ino: file(n), Mode: honeyant.ModeFile, Nlink: 1, Size: size, Blocks: (size + 511) / 512},
			Data: record.DataID(1 + int64(n)*7919%int64(files)), Covered: size})
	}
	all := uint64(files)
	put(record.VolumeKey(record.TabUsage, v, 0), (&record.Usage{StatFS: record.StatFS{Inodes: 1 + uint64(dirs) + all, Bytes: all * size, Chunks: all / perChunk, ChunkBytes: all * size}}).Fields)
	b.Put(record.VolumeKey(record.TabVolume, v, 0), []byte{1})
	b.Put(record.NameKey(record.TabSetting, "feature_level"), []byte("3"))
	flush()
}

// meter counts what a check reads, writes and keeps in memory.
type meter struct {
	kv.Reader
	dir                  string
	every                int // records between two looks at the heap
	records, written     int
	onDisk, mostOnDisk   int
	heapBefore, mostHeap int64
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func (m *meter) count() {
	if m.records++; m.every > 0 && m.records%m.every == 0 {
		m.mostHeap = max(m.mostHeap, liveHeap()-m.heapBefore)
	}
}

func (m *meter) Get(key []byte) ([]byte, bool, error) {
	m.count()
	return m.Reader.Get(key)
}

func (m *meter) Scan(lower, upper []byte, fn func(k, v []byte) bool) error {
	return m.Reader.Scan(lower, upper, func(k, v []byte) bool {
		m.count()
		return fn(k, v)
	})
}

func (m *meter) scratch() (Scratch, error) {
	f, err := os.CreateTemp(m.dir, "")
	return &meteredFile{File: f, m: m}, err
}

type meteredFile struct {
	*os.File
	m    *meter
	size int
}

func (f *meteredFile) Write(p []byte) (int, error) {
	f.size, f.m.written, f.m.onDisk = f.size+len(p), f.m.written+len(p), f.m.onDisk+len(p)
	f.m.mostOnDisk = max(f.m.mostOnDisk, f.m.onDisk)
	return f.File.Write(p)
}

func (f *meteredFile) Close() error {
	f.m.onDisk -= f.size
	return errors.Join(f.File.Close(), os.Remove(f.Name()))
}

func TestScaleOfTheCheck(t *testing.T) {
	memory := 24 << 20 // its share of 96 MiB
	if !scaletest.Full() {
		memory = 256 << 10
	}
	sizes := scaletest.Sizes{Unit: "files", Short: 3000, Full: 1_000_000, Synthesised: "the records of the metadata"}
	scaletest.Linear(t, sizes, func(t *testing.T, files int) scaletest.Costs {
		var db kv.DB = kvtest.NewMem() // Pebble's cache and compactions would hide so little memory
		if scaletest.Full() {
			var err error
			if db, err = pebblekv.Open(t.TempDir(), pebblekv.Options{}); err != nil {
				t.Fatal(err)
			}
		}
		defer db.Close()
		synthesise(t, db, files)
		if err := db.Flush(); err != nil {
			t.Fatal(err)
		}
		m := &meter{Reader: db, dir: t.TempDir(), every: files / 3, heapBefore: liveHeap()}
		seconds := scaletest.Processor(func() {
			if faults, err := RunIn(t.Context(), m, memory, m.scratch); err != nil || len(faults) > 0 {
				t.Fatal(faults[:min(5, len(faults))], err)
			}
		})
		t.Logf("%d files: at most %d KiB of heap, and %d bytes a file on the disk", files, m.mostHeap>>10, m.mostOnDisk/files)
		if m.mostHeap > int64(memory)+512<<10 || m.mostOnDisk > 50*files || m.onDisk != 0 {
			t.Errorf("that is too much, or files are left: %d bytes", m.onDisk)
		}
		return scaletest.Costs{"records read": float64(m.records), "temporary bytes": float64(m.written), scaletest.Seconds: seconds}
	})
}

// brokenFile fails to write, or writes nonsense.
type brokenFile struct {
	Scratch
	full bool
}

func (f brokenFile) Write(p []byte) (int, error) {
	if f.full {
		return 0, syscall.ENOSPC
	}
	_, err := f.Scratch.Write(slices.Repeat([]byte{0xff}, len(p)))
	return len(p), err
}

func TestABrokenTemporaryFileIsAnErrorAndNoFault(t *testing.T) {
	db := kvtest.NewMem()
	synthesise(t, db, 1000)
	for _, full := range []bool{true, false} {
		m := &meter{dir: t.TempDir()}
		faults, err := RunIn(t.Context(), db, 16<<10, func() (Scratch, error) {
			f, err := m.scratch()
			return brokenFile{f, full}, err
		})
		if err == nil || errors.Is(err, syscall.ENOSPC) != full || len(faults) > 0 || m.onDisk != 0 {
			t.Errorf("full %v: %d faults, %d bytes left, %v", full, len(faults), m.onDisk, err)
		}
	}
}
