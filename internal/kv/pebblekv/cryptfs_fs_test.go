package pebblekv_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Synced batches survive power cuts, also in recycled logs and in a database that began without a
// key.
func TestPowerCuts(t *testing.T) {
	key, _ := diskkey.Generate()
	rng := rand.New(rand.NewPCG(1, 2))
	mem := vfs.NewCrashableMem()
	value := func(i int) []byte { return bytes.Repeat(fmt.Append(nil, i), 1+i*37%900) }
	synced := 0
	for round := range 20 {
		fs := pebblekv.EncryptFS(mem, key)
		if round == 0 {
			fs = mem
		}
		db, err := pebblekv.Open("db", pebblekv.Options{WAL: true, MemtableBytes: 128 << 10, FS: fs})
		check(t, err)
		for i := range synced {
			if got, _, err := db.Get(fmt.Append(nil, i)); err != nil || !bytes.Equal(got, value(i)) {
				t.Fatalf("round %d: batch %d is lost: %v", round, i, err)
			}
		}
		for i, end := synced, synced+rng.IntN(400); i < end; i++ {
			var b kv.Batch
			b.Put(fmt.Append(nil, i), value(i))
			if rng.IntN(20) > 0 {
				check(t, db.Apply(&b))
				continue
			}
			check(t, db.ApplySync(&b))
			synced = i + 1
		}
		mem = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * rng.IntN(3), RNG: rng})
		check(t, db.Close())
	}
}

func TestKeyStreamIsUsedOnce(t *testing.T) {
	key, _ := diskkey.Generate()
	mem := vfs.NewMem()
	fs := pebblekv.EncryptFS(mem, key)
	text := []byte("the same text twice")
	stored := func(f vfs.File, name string) []byte {
		_, err := f.Write(text)
		check(t, err)
		if _, err := f.WriteAt(text, 0); err == nil {
			t.Error("an overwrite was accepted")
		}
		check(t, f.Close())
		f, err = mem.Open(name)
		check(t, err)
		defer f.Close()
		raw, err := io.ReadAll(f)
		check(t, err)
		return raw[len(raw)-len(text):]
	}
	f, err := fs.Create("a", vfs.WriteCategoryUnspecified)
	check(t, err)
	first := stored(f, "a")
	f, err = fs.ReuseForWrite("a", "b", vfs.WriteCategoryUnspecified)
	check(t, err)
	if bytes.Equal(first, text) || bytes.Equal(first, stored(f, "b")) {
		t.Error("the text is recognisable")
	}
	other, _ := diskkey.Generate()
	if _, err := pebblekv.EncryptFS(mem, other).Open("b"); err == nil {
		t.Error("another key opens the file")
	}
}
