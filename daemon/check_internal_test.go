package daemon

import (
	"errors"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

func TestTheCheckSortsOnTheDiskUnlessThatIsNearlyFull(t *testing.T) {
	dir := t.TempDir()
	key, _ := diskkey.Generate()
	d, err := openDatabase(pebblekv.EncryptFS(vfs.Default, key), dir, config.PoolsFor(0), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	b := metatest.NewBare(t, d.db.Load())
	for _, name := range []string{"a", "b", "c"} {
		if _, err := b.Do(&meta.Make{Volume: honeyant.MainVolume, Parent: honeyant.RootIno, Name: name, Mode: honeyant.ModeFile}); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		memory int64
		tight  bool
		want   error
	}{{1, false, nil}, {1, true, honeyant.NoSpace}, {1 << 20, true, nil}} {
		d.room = func() (bool, bool) { return false, c.tight }
		if faults, err := d.Check(t.Context(), c.memory); len(faults) > 0 || !errors.Is(err, c.want) || exists(filepath.Join(dir, "db-check")) {
			t.Errorf("%+v: %v, %v", c, faults, err)
		}
	}
}

func TestTheCheckOutlivesAFullDisk(t *testing.T) {
	dir := t.TempDir()
	var full atomic.Bool
	disk := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch {
		case filepath.Base(filepath.Dir(op.Path)) != "db-check":
		case op.Kind == errorfs.OpLock: // the copy is made, and is being opened
			full.Store(true)
		case op.Kind == errorfs.OpFileWrite && full.Load():
			return syscall.ENOSPC
		}
		return nil
	}))
	d, err := openDatabase(disk, dir, config.PoolsFor(0), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	metatest.NewBare(t, d.db.Load())
	for range 2 {
		full.Store(false)
		faults, err := d.Check(t.Context(), 1<<20)
		if len(faults) > 0 || err != nil || !full.Load() {
			t.Errorf("%v, %v; the disk was full: %t", faults, err, full.Load())
		}
	}
}
