package chunk_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// logRig has a log, and a copy of its store that has restarted since.
type logRig struct {
	t             *testing.T
	fs, afterFS   *disk.Memory
	live, restart *chunk.SyncLogs
	seq           uint64
}

func newLogRig(t *testing.T, o chunk.Options, upgraded bool) *logRig {
	r := &logRig{t: t, fs: disk.NewMemory(0)}
	s := open(t, r.fs, o)
	if upgraded {
		r.must(s.Upgrade())
	}
	r.live = s.SyncLogs()
	r.must(r.live.Create(idOf(1)))
	r.afterFS = r.fs.Kill()
	r.restart = open(t, r.afterFS, o).SyncLogs()
	return r
}

func (r *logRig) must(errs ...error) {
	r.t.Helper()
	if err := errors.Join(errs...); err != nil {
		r.t.Fatal(err)
	}
}

// add appends a record, and returns the file afterwards.
func (r *logRig) add(restart bool, length int) []byte {
	r.seq++
	r.must(r.live.Append(idOf(1), r.seq, restart, content(int(r.seq), length)))
	f, err := r.fs.Open(idOf(1).String() + ".sync")
	r.must(err)
	b := make([]byte, 64<<10)
	_, err = f.ReadAt(b, 0)
	r.must(err, f.Close())
	return b
}

func (r *logRig) write(fs disk.FS, file []byte) {
	f, err := fs.Open(idOf(1).String() + ".sync")
	r.must(err)
	_, err = f.WriteAt(file, 0)
	r.must(err, f.Truncate(int64(len(file))), f.Close())
}

// check asks the restarted store about a file.
func (r *logRig) check(file []byte, done uint64) (last uint64, err error) {
	r.write(r.afterFS, file)
	return r.restart.Check(idOf(1), done)
}

func eachKey(test func(o chunk.Options)) {
	key, _ := diskkey.Generate()
	test(chunk.Options{})
	test(chunk.Options{Key: key})
}

func TestDamagedSyncLogIsNotShort(t *testing.T) {
	eachKey(func(o chunk.Options) {
		r, rng := newLogRig(t, o, true), rand.New(rand.NewPCG(1, 1))
		for range 5 {
			r.add(false, 100)
		}
		r.add(true, 100)
		r.add(false, 5000)
		file := r.add(false, 3000)[:20<<10]
		for at := 0; at < len(file); at++ {
			if at%4096 >= 16 && rng.IntN(16) > 0 { // all headers, and some of the rest
				continue
			}
			bad := slices.Clone(file)
			if bad[at] ^= 1 << rng.IntN(8); rng.IntN(4) == 0 {
				copy(bad[at:], content(at, 700))
			}
			if last, err := r.check(bad, 5); !errors.Is(err, honeyant.Corrupt) && (err != nil || last != 8) {
				t.Fatalf("damage at byte %d: the log ends with record %d: %v", at, last, err)
			}
		}
	})
}

// A power cut keeps any of the 512-byte sectors of the last write.
func TestTornSyncLogIsSound(t *testing.T) {
	eachKey(func(o chunk.Options) {
		r, rng := newLogRig(t, o, true), rand.New(rand.NewPCG(2, 1))
		before, done := make([]byte, 64<<10), uint64(0)
		for inRow := 0; r.seq < 60; inRow++ {
			restart := rng.IntN(2) == 0 || inRow == 4
			if restart {
				done, inRow = r.seq, 0
			}
			after := r.add(restart, rng.IntN(10_000))
			for range 10 {
				torn, unit := slices.Clone(before), 512<<rng.IntN(4)
				for at := 0; at < len(torn); at += unit {
					if rng.IntN(2) == 0 {
						copy(torn[at:at+unit], after[at:])
					}
				}
				if last, err := r.check(torn, done); err != nil || max(last, done) < r.seq-1 {
					t.Fatalf("record %d is torn, and %d committed: the log ends with %d: %v", r.seq, done, last, err)
				}
			}
			before = after
		}
	})
}

func TestSyncLogThatLacksRecords(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		r := newLogRig(t, chunk.Options{}, upgraded)
		r.add(false, 100)
		early := r.add(false, 100)
		r.add(false, 100)
		whole := r.add(false, 100)
		holed := slices.Clone(whole)
		clear(holed[2*4096 : 3*4096])
		for what, c := range map[string]struct {
			file []byte
			done uint64
			want error
		}{
			"whole":                   {whole, 2, nil},
			"all committed":           {whole, 4, nil},
			"a record is blank":       {holed, 2, honeyant.Corrupt},
			"rolled back":             {early, 4, honeyant.Corrupt},
			"emptied":                 {nil, 2, honeyant.Corrupt},
			"a record was on its way": {early, 3, honeyant.Stale},
		} {
			if last, err := r.check(c.file, c.done); !errors.Is(err, c.want) || err == nil && last != 4 {
				t.Errorf("%s, upgraded %v: record %d, %v; want %v", what, upgraded, last, err, c.want)
			}
		}
		// The store that took the records knows how many there were.
		if last, err := r.live.Check(idOf(1), 5); last != 4 || err != nil {
			t.Errorf("a record never came: %d, %v", last, err)
		}
		r.write(r.fs, early)
		if _, err := r.live.Check(idOf(1), 1); !errors.Is(err, honeyant.Corrupt) {
			t.Errorf("the last records vanished under a running store: %v", err)
		}
	}
}

// Cells make some records take twice the room.
func TestFullSyncLogIsReadWhole(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		r, record := newLogRig(t, chunk.Options{}, upgraded), content(1, 4000)
		const most = chunk.MaxLogSize / 4096
		for seq := range uint64(most) {
			r.must(r.live.Append(idOf(1), seq+1, false, record))
		}
		s := open(t, r.fs.Kill(), chunk.Options{})
		r.must(s.Upgrade())
		last, err := s.SyncLogs().Check(idOf(1), 0)
		first, records, sealErr := s.SyncLogs().Seal(idOf(1))
		if r.must(err, sealErr); last != most || first != 1 || len(records) != most || !bytes.Equal(records[most-1], record) {
			t.Errorf("upgraded %v: %d records from %d to %d", upgraded, len(records), first, last)
		}
	}
}

func TestFullStoreTakesAReplay(t *testing.T) {
	for _, c := range []struct {
		length   int
		capacity int64 // of the store, if that is what is full
		btrfs    bool
	}{{10_000, 0, false}, {chunk.MaxLogSize, 0, false}, {chunk.MaxLogSize, 1 << 20, false}, {chunk.MaxLogSize, 0, true}} {
		fs := disk.NewMemory(64 << 20)
		openStore := func(o chunk.Options) *chunk.Store {
			if c.btrfs {
				return open(t, copying{fs}, o)
			}
			return open(t, fs, o)
		}
		s := openStore(chunk.Options{})
		if err := errors.Join(s.Upgrade(), s.SyncLogs().Create(idOf(1)), s.SyncLogs().Append(idOf(1), 1, false, []byte("one"))); err != nil {
			t.Fatal(err)
		}
		fs = fs.Crash(rand.New(rand.NewPCG(1, 1)))
		if c.capacity == 0 {
			fs.SetCapacity(fs.Used())
		}
		s = openStore(chunk.Options{Capacity: c.capacity})
		replay, data := honeyant.NewChunkID(1, 7, chunk.ReplayCounters+1), content(1, c.length)
		if _, err := put(s, replay, data); !errors.Is(err, honeyant.NoSpace) {
			t.Errorf("without a sealed log: %v", err)
		}
		if _, err := s.SyncLogs().Check(idOf(1), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := put(s, idOf(2), data); !errors.Is(err, honeyant.NoSpace) {
			t.Errorf("another chunk: %v", err)
		}
		if _, err := put(s, replay, data); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
