package chunk_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

func newLog(t *testing.T, fs disk.FS, o chunk.Options) *chunk.SyncLogs {
	t.Helper()
	logs := open(t, fs, o).SyncLogs()
	if err := logs.Create(idOf(1)); err != nil {
		t.Fatal(err)
	}
	return logs
}

// The power fails during an append. The log then has all acknowledged records since its last
// restart, or only the unacknowledged restart, and takes no more.
func TestSyncLogAfterPowerCut(t *testing.T) {
	key, _ := diskkey.Generate()
	for seed := range uint64(100) {
		rng, fs, o := rand.New(rand.NewPCG(seed, 1)), disk.NewMemory(0), chunk.Options{}
		if seed%2 == 0 {
			o.Key = key
		}
		logs := newLog(t, fs, o)
		written, from, last := [][]byte{nil}, uint64(1), uint64(1+rng.IntN(20))
		var restart bool
		for seq := uint64(1); seq <= last; seq++ {
			if restart = rng.IntN(5) == 0; restart {
				from = seq
			}
			written = append(written, content(int(seq), rng.IntN(3)*4096+rng.IntN(4096)))
			if seq == last {
				fs.Inject(disk.Fault{Op: disk.OpSync, Err: syscall.EIO})
			}
			if err := logs.Append(idOf(1), seq, restart, written[seq]); (err != nil) != (seq == last) {
				t.Fatalf("seed %d, record %d of %d: %v", seed, seq, last, err)
			}
		}
		after := open(t, fs.Crash(rng), o).SyncLogs()
		for _, l := range []*chunk.SyncLogs{logs, after} {
			if err := l.Append(idOf(1), last, restart, written[last]); !errors.Is(err, honeyant.Stale) && l == after || err == nil {
				t.Fatalf("seed %d: an append after the failure: %v", seed, err)
			}
		}
		first, records, err := after.Seal(idOf(1))
		if err != nil || !slices.EqualFunc(records, written[first:int(first)+len(records)], bytes.Equal) {
			t.Fatalf("seed %d: wrong records from %d on: %v", seed, first, err)
		}
		if !restart && from < last && (first != from || first+uint64(len(records)) < last) {
			t.Fatalf("seed %d: %d records from %d on, want %d to %d", seed, len(records), first, from, last-1)
		}
	}
}

func TestSyncLogRefuses(t *testing.T) {
	logs, id := newLog(t, disk.NewMemory(0), chunk.Options{}), idOf(1)
	want := func(what string, err error, kind honeyant.Kind) {
		t.Helper()
		if !errors.Is(err, kind) {
			t.Errorf("%s: %v, want %v", what, err, kind)
		}
	}
	if err := errors.Join(logs.Append(id, 1, true, []byte("one")), logs.Append(id, 1, true, []byte("one"))); err != nil {
		t.Fatal(err)
	}
	want("a gap", logs.Append(id, 3, false, nil), honeyant.Invalid)
	want("too much", logs.Append(id, 2, false, make([]byte, chunk.MaxLogSize-4096)), honeyant.Invalid)
	want("the same ID", logs.Create(id), honeyant.Exist)
	if first, records, err := logs.Seal(id); first != 1 || len(records) != 1 || err != nil {
		t.Errorf("%d records from %d on: %v", len(records), first, err)
	}
	want("after the seal", logs.Append(id, 2, false, nil), honeyant.Stale)
	if ids, err := logs.List(); err != nil || !slices.Equal(ids, []honeyant.ChunkID{id}) || errors.Join(logs.Remove(id), logs.Remove(id)) != nil {
		t.Errorf("listed %v: %v", ids, err)
	}
	_, _, err := logs.Seal(id)
	want("after the removal", err, honeyant.NotExist)
	tight := newLog(t, disk.NewMemory(0), chunk.Options{Capacity: 36 << 20})
	want("no room for two", tight.Create(idOf(2)), honeyant.NoSpace)
	want("a small store", open(t, disk.NewMemory(0), chunk.Options{Capacity: 8 << 20}).SyncLogs().Create(id), honeyant.NoSpace)
}

func BenchmarkSyncLogAppend(b *testing.B) {
	logs, record := openDir(b, b.TempDir()).SyncLogs(), content(1, 8<<10)
	if err := logs.Create(idOf(1)); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(record)))
	for seq := uint64(1); b.Loop(); seq++ {
		if err := logs.Append(idOf(1), seq, seq%256 == 0, record); err != nil {
			b.Fatal(err)
		}
	}
}
