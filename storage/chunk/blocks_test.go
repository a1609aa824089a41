package chunk_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

const (
	block = 8 << 10
	frame = honeyant.FrameSize
)

// countingFS counts the bytes that are read from its files.
type countingFS struct {
	disk.FS
	read *atomic.Int64
}

type countingFile struct {
	disk.File
	read *atomic.Int64
}

func (f countingFS) Create(name string) (disk.File, error) {
	file, err := f.FS.Create(name)
	return countingFile{file, f.read}, err
}

func (f countingFS) Open(name string) (disk.File, error) {
	file, err := f.FS.Open(name)
	return countingFile{file, f.read}, err
}

func (f countingFile) ReadAt(p []byte, off int64) (int, error) {
	f.read.Add(int64(len(p)))
	return f.File.ReadAt(p, off)
}

// checkPart reads n bytes at off of chunk 1, which lie in one frame, in both ways.
func checkPart(t *testing.T, s *chunk.Store, data []byte, off, n int) {
	t.Helper()
	got := make([]byte, n)
	if _, err := s.ReadAt(idOf(1), 0, got, uint32(off)); err != nil || !bytes.Equal(got, data[off:][:n]) {
		t.Fatalf("%d bytes at %d: %v", n, off, err)
	}
	number, from := uint32(off/frame), off%frame
	part, crc, err := s.ReadPart(idOf(1), 0, number, from, from+n, new([frame]byte))
	must(t, err)
	part = part.Narrow(from, from+n)
	whole := data[off-from : min(off-from+frame, len(data))]
	sound := part.Before == chunk.CRC(whole[:from]) && part.After == chunk.CRC(whole[from+n:])
	if !sound || !bytes.Equal(part.Data, got) || crc != chunk.FrameCRC(idOf(1), number, whole) {
		t.Fatalf("the part of %d bytes at %d is wrong", n, off)
	}
}

func TestASmallReadTakesOnlyItsBlocks(t *testing.T) { synctest.Test(t, smallReads) }

func smallReads(t *testing.T) {
	for _, e := range encodings {
		for _, length := range []int{honeyant.ChunkSize, 4*frame + 1, 4*frame + block, 5*frame - 1} {
			var read atomic.Int64
			fs := countingFS{disk.NewMemory(0), &read}
			s := upgraded(t, fs, e.Options)
			data := content(1, length)
			copy(data[:frame], logText()) // only this frame can be compressed
			w, err := s.Create(idOf(1), honeyant.ChunkSize)
			must(t, err)
			for piece := range slices.Chunk(data, 3*block/2) {
				_, err := w.Write(piece)
				must(t, err)
			}
			_, _, err = w.Commit(ctx)
			must(t, err)
			for range 2 { // from the record in memory, and from that on disk
				synctest.Wait() // for the store's own work
				checkPart(t, s, data, 100, 4096)
				for _, r := range [][3]int{{frame, 4096, 1}, {frame + 5*4096, 4096, 1}, {2*frame - 1, 1, 1}, {frame + block - 1, 2, 2}, {length - 1, 1, 1}} {
					read.Store(0)
					checkPart(t, s, data, r[0], r[1])
					if n := read.Load() / 2; n > int64(r[2]*block) {
						t.Errorf("%s, %d bytes: %d bytes were read for %d at %d", e.name, length, n, r[1], r[0])
					}
				}
				must(t, s.Close())
				s = open(t, fs, e.Options)
			}
		}
	}
}

// Records without block CRCs: from before the upgrade, packed, too long for them, or compacted.
func TestPartsOfAnyRecord(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	for _, c := range []struct {
		length           int
		upgrade, compact bool
	}{{1 << 20, false, false}, {100_000, true, false}, {8 << 20, true, false}, {1 << 20, true, true}} {
		s := open(t, disk.NewMemory(0), encoded)
		if c.upgrade {
			must(t, s.Upgrade())
			s.EnableBlockCRCs()
		}
		data := mixed(1, c.length)
		mustPut(t, s, idOf(1), data)
		if c.compact {
			must(t, chunk.CompactAll(s, 4<<20))
		}
		for range 20 {
			off := rng.IntN(c.length)
			checkPart(t, s, data, off, 1+rng.IntN(min(frame-off%frame, c.length-off)))
		}
		_, _, err := s.ReadPart(idOf(1), 0, uint32(chunk.Frames(uint32(c.length))), 0, 1, new([frame]byte))
		if !errors.Is(err, honeyant.Corrupt) {
			t.Errorf("a part after the end: %v", err)
		}
	}
}

func TestDamageInABlock(t *testing.T) {
	for _, o := range []chunk.Options{{}, encrypted} {
		fs := disk.NewMemory(0)
		s := upgraded(t, fs, o)
		data := content(1, 5*frame)
		mustPut(t, s, idOf(1), data)
		name, record := chunk.Where(s, idOf(1))
		f, err := fs.Open(name)
		must(t, err)
		flip := func(off int) {
			b, at := []byte{0}, record+2*disk.SectorSize+int64(off)
			_, err := f.ReadAt(b, at)
			must(t, err)
			_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
			must(t, err)
		}
		for off := frame; off < 2*frame; off += block {
			flip(off + block - 1)
			_, local := s.ReadAt(idOf(1), 0, make([]byte, 1), uint32(off))
			_, _, remote := s.ReadPart(idOf(1), 0, 1, off-frame, off-frame+1, new([frame]byte))
			_, scrub := s.Verify(ctx, idOf(1), 0)
			for _, err := range []error{local, remote, scrub} {
				if !errors.Is(err, honeyant.Corrupt) {
					t.Errorf("damage in the block at %d: %v", off, err)
				}
			}
			checkPart(t, s, data, frame+(off+block)%frame, 1)
			flip(off + block - 1)
		}

		// A plain CRC would let anybody confirm a guess of the content.
		state := make([]byte, disk.SectorSize)
		_, err = f.ReadAt(state, record+disk.SectorSize)
		must(t, errors.Join(err, f.Close()))
		first := crc32.Update(chunk.FrameCRC(idOf(1), 0, nil), crc32.MakeTable(crc32.Castagnoli), data[:block])
		if shown := bytes.Contains(state, binary.BigEndian.AppendUint32(nil, first)); shown != (o.Key == nil) {
			t.Errorf("encrypted: %v; the state shows the first block's CRC: %v", o.Key != nil, shown)
		}
	}
}
