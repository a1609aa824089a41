package pebblekv_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
)

func unpaced(int64) error { return nil }

// filled opens "db" and gives it 40 batches.
func filled(t *testing.T, o pebblekv.Options) *pebblekv.DB {
	t.Helper()
	db, err := pebblekv.Open("db", o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	for i := range 40 {
		var b kv.Batch
		b.Put(fmt.Appendf(nil, "key%02d", i), fmt.Appendf(nil, "%01000d", i))
		if err := db.Apply(&b); err != nil {
			t.Fatal(err)
		}
	}
	return db
}

func TestVerifyFindsDamage(t *testing.T) {
	disk := vfs.NewMem()
	db := filled(t, pebblekv.Options{FS: disk, Log: slog.New(slog.DiscardHandler)})
	if err := errors.Join(db.Checkpoint("a"), db.Checkpoint("b")); err != nil {
		t.Fatal(err)
	}
	read := int64(0)
	count := func(n int64) error { read += n; return nil }
	if err := errors.Join(db.Verify(count), pebblekv.VerifyCheckpoint(disk, "a", unpaced)); err != nil || read == 0 {
		t.Fatalf("intact: %d bytes, %v", read, err)
	}
	kvtest.FlipBit(t, disk, "b", "MANIFEST-*")
	if err := pebblekv.VerifyCheckpoint(disk, "b", unpaced); !errors.Is(err, honeyant.Corrupt) {
		t.Errorf("a damaged manifest: %v", err)
	}
	if _, _, err := db.Get([]byte("key20")); err != nil { // now the cache has the block
		t.Fatal(err)
	}
	table := kvtest.FlipBit(t, disk, "db", "*.sst")
	if err := db.Verify(unpaced); !errors.Is(err, honeyant.Corrupt) || db.Err() != nil {
		t.Errorf("a damaged table: %v; the database: %v", err, db.Err())
	}
	if err := pebblekv.VerifyCheckpoint(disk, "a", unpaced); !errors.Is(err, honeyant.Corrupt) {
		t.Errorf("a checkpoint that shares it: %v", err)
	}
	if err := disk.Remove(table); err != nil {
		t.Fatal(err)
	}
	if err := db.Verify(unpaced); !errors.Is(err, honeyant.Corrupt) {
		t.Errorf("a missing table: %v", err)
	}
}

// P4: whichever bit flips before the last batch, no synced batch vanishes in silence.
// The first log of a database has an older format than the later ones.
func TestDamagedTailIsNoTornWrite(t *testing.T) {
	t.Run("first log", func(t *testing.T) { damageTail(t, false) })
	t.Run("later log", func(t *testing.T) { damageTail(t, true) })
}

func damageTail(t *testing.T, reopen bool) {
	disk := vfs.NewCrashableMem()
	o := pebblekv.Options{FS: disk, WAL: true, Strict: true, MemtableBytes: 256 << 10, Log: slog.New(slog.DiscardHandler)}
	if reopen {
		if err := filled(t, o).Close(); err != nil {
			t.Fatal(err)
		}
	}
	filled(t, o)
	names, _ := disk.List("db")
	slices.Sort(names)
	slices.Reverse(names)
	path := "db/" + names[slices.IndexFunc(names, func(s string) bool { return strings.HasSuffix(s, ".log") })]
	f, err := disk.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	whole, _ := io.ReadAll(f)
	end := len(bytes.TrimRight(whole, "\x00"))
	flipped := func(at int) vfs.FS {
		crashed := disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
		kvtest.FlipBitAt(t, crashed, path, int64(at))
		return crashed
	}
	for at := 0; at < end-end/30; at += 257 {
		o.FS = flipped(at)
		if _, err := pebblekv.Open("db", o); !errors.Is(err, honeyant.Corrupt) {
			t.Fatalf("a bit at %d of %d: %v", at, end, err)
		}
	}
	for at, strict := range map[int]bool{end - 5: true, end - end/20: false} {
		o.FS, o.Strict = flipped(at), strict
		db, err := pebblekv.Open("db", o)
		if err != nil {
			t.Fatalf("a bit at %d of %d: %v", at, end, err)
		}
		if _, ok, err := db.Get([]byte("key10")); !ok || errors.Join(err, db.Close()) != nil {
			t.Errorf("a bit at %d of %d: an earlier batch is gone: %v", at, end, err)
		}
	}
}

// A home that lost its pointer keeps its database.
func TestHomeWithoutItsPointer(t *testing.T) {
	o := pebblekv.Options{FS: vfs.NewMem(), Log: slog.New(slog.DiscardHandler)}
	_, db, err := pebblekv.OpenHome("home", o)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Close(), o.FS.Rename("home/db-1", "home/db-2"), o.FS.Remove("home/CURRENT")); err != nil {
		t.Fatal(err)
	}
	_, _, err = pebblekv.OpenHome("home", o)
	if _, gone := o.FS.Stat("home/db-2"); !errors.Is(err, honeyant.Corrupt) || gone != nil {
		t.Errorf("%v; the database: %v", err, gone)
	}
}
