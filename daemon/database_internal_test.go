package daemon

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta"
)

// Of two checks at once, whose copies would lie in one place, the second is refused. One with
// little memory finds what others find.
func TestChecksGoOneByOne(t *testing.T) {
	home, err := pebbleHome(t)
	if err != nil {
		t.Fatal(err)
	}
	if faults, err := home.Check(t.Context(), 1000); err != nil || len(faults) > 0 {
		t.Errorf("with little memory: %v, %v", faults, err)
	}
	home.checking.Lock()
	if _, err := home.Check(t.Context(), 1<<30); !errors.Is(err, honeyant.Conflict) {
		t.Errorf("beside another: %v", err)
	}
	home.checking.Unlock()
}

// Rule 34: metadata of a level that this program does not know are not opened.
func TestHigherFeatureLevelIsRefused(t *testing.T) {
	_, err := pebbleHome(t, &meta.PutSetting{Name: laterLevel, Value: fmt.Append(nil, featureLevel+1)})
	if !errors.Is(err, honeyant.Unsupported) || !strings.Contains(err.Error(), "install a newer one") {
		t.Fatal(err)
	}
}

// laterLevel stands for the feature level where a later program has written it: this one
// refuses to.
const laterLevel = "feature_LEVEL"

// pebbleHome is a database with a root and 30 files, and what more says.
func pebbleHome(t *testing.T, more ...meta.Op) (*database, error) {
	dir := t.TempDir()
	_, db, err := pebblekv.OpenHome(dir, pebblekv.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	ops := []meta.Op{&meta.Bootstrap{Cluster: "x"}}
	for n := range 30 {
		ops = append(ops, &meta.Make{Volume: honeyant.MainVolume, Parent: honeyant.RootIno, Name: fmt.Sprint(n), Mode: honeyant.ModeFile, Exclusive: true})
	}
	for _, op := range append(ops, more...) {
		_, evaluated, err := meta.Eval(db, meta.Env{Incarnation: 1, Epoch: 1}, op)
		if err != nil {
			return nil, err
		}
		var changes kv.Batch
		for _, c := range evaluated.Changes() {
			if key := bytes.Replace(c.Key, []byte(laterLevel), []byte(meta.SettingFeatureLevel), 1); c.Delete {
				changes.Delete(key)
			} else {
				changes.Put(key, c.Value)
			}
		}
		if err := db.Apply(&changes); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(db.Flush(), db.Close()); err != nil {
		return nil, err
	}
	d, err := openDatabase(vfs.Default, dir, config.PoolsFor(0), slog.New(slog.DiscardHandler))
	if err == nil {
		t.Cleanup(func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	return d, err
}

// A read that meets damage is told at once, not only at the next write.
func TestFailedDatabaseTells(t *testing.T) {
	var filler []meta.Op
	for i := range 100 {
		filler = append(filler, &meta.PutSetting{Name: fmt.Sprint("x", i), Value: []byte(rand.Text() + strings.Repeat(rand.Text(), 30))})
	}
	d, err := pebbleHome(t, filler...)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close() // it repeats the failure
	told := make(chan error, 1)
	d.onFailure(func(err error) { told <- err })
	tables, _ := filepath.Glob(d.db.Load().Dir() + "/*.sst")
	info, err := os.Stat(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	kvtest.FlipBitAt(t, vfs.Default, tables[0], info.Size()/2)
	if err := d.View().Scan(nil, nil, func(_, _ []byte) bool { return true }); err == nil {
		t.Fatal("the damage was not read")
	}
	if len(told) == 0 || !errors.Is(<-told, honeyant.Corrupt) {
		t.Error("nobody was told")
	}
}
