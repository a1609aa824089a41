package chunk_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// quotaFS has less room than it tells.
type quotaFS struct{ *disk.Memory }

func (quotaFS) Space() (disk.Space, error) { return disk.Space{Total: 1 << 30, Free: 1 << 30}, nil }

func TestARefusalLastsUntilAWriteOfItsSizeWorks(t *testing.T) {
	fs := quotaFS{disk.NewMemory(2 << 20)}
	s, err := chunk.Open(fs, chunk.Options{})
	must(t, err)
	defer s.Close()
	must(t, s.TestWrite(false))
	steps := fs.Steps()
	must(t, s.TestWrite(false))
	if fs.Steps() != steps {
		t.Error("a store without a refusal writes for a test")
	}
	if _, err := s.Create(honeyant.ChunkID{1}, 3<<20); !errors.Is(err, honeyant.NoSpace) {
		t.Fatal(err)
	}
	small, err := s.Create(honeyant.ChunkID{2}, 1000)
	must(t, err)
	small.Abort()
	if err := s.TestWrite(false); !errors.Is(err, syscall.ENOSPC) || s.Usage().Failing {
		t.Errorf("after a small chunk found room: %v, %+v", err, s.Usage())
	}
	fs.SetCapacity(16 << 20)
	must(t, s.TestWrite(false))
}

func TestAFullDiskIsNoRefusal(t *testing.T) {
	fs := disk.NewMemory(2 << 20)
	s, err := chunk.Open(fs, chunk.Options{})
	must(t, err)
	defer s.Close()
	fs.SetCapacity(fs.Used())
	must(t, s.TestWrite(true))
}

// Another program fills the disk, while the store has room reserved ahead.
func TestAFullDiskBesideReservedRoomIsNoRefusal(t *testing.T) {
	fs := disk.NewMemory(256 << 20)
	s, err := chunk.Open(fs, chunk.Options{})
	must(t, err)
	defer s.Close()
	w, err := s.Create(honeyant.ChunkID{1}, 1000)
	must(t, err)
	defer w.Abort()
	fs.SetCapacity(fs.Used())
	if u := s.Usage(); u.Available < 4096 {
		t.Fatalf("nothing is reserved ahead: %+v", u)
	}
	must(t, s.TestWrite(true))
}

func TestACrashInATestWriteLeavesNoFile(t *testing.T) {
	for cut := range int64(5) {
		fs := disk.NewMemory(0)
		s, err := chunk.Open(fs, chunk.Options{})
		must(t, err)
		fs.CutPower(cut)
		_ = s.TestWrite(true) // the power may be cut in it
		left := []*disk.Memory{fs.Kill(), fs.Crash(rand.New(rand.NewPCG(1, uint64(cut))))}
		_ = s.Close() // likewise
		for _, fs := range left {
			s, err := chunk.Open(fs, chunk.Options{})
			must(t, err)
			if names, _ := fs.List(); slices.Contains(names, "PROBE.tmp") {
				t.Errorf("cut %d: %q", cut, names)
			}
			must(t, s.Close())
		}
	}
}
