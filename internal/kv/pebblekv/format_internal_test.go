package pebblekv

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// An older program must be able to open the files until the level has risen, whatever Pebble could
// write.
func TestFilesFollowTheLevel(t *testing.T) {
	released := formats
	defer func() { formats = released }()
	if released[0].pebble != pebble.FormatTableFormatV6 || formatAt(wire.First) != released[0].pebble {
		t.Error("the first release cannot open what is written at level 1")
	}
	const later = wire.Newest + 1
	formats = append(released[:1:1], struct {
		since  wire.Level
		pebble pebble.FormatMajorVersion
	}{later, pebble.FormatNewest})
	dir := t.TempDir()
	for _, step := range []struct {
		level wire.Level
		want  pebble.FormatMajorVersion
	}{{wire.First, pebble.FormatTableFormatV6}, {later - 1, pebble.FormatTableFormatV6}, {later, pebble.FormatNewest}, {wire.First, pebble.FormatNewest}} {
		db, err := Open(dir, Options{Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Convert(step.level); err != nil {
			t.Fatal(err)
		}
		if got := db.db.FormatMajorVersion(); got != step.want {
			t.Errorf("at level %d the files have format %d, want %d", step.level, got, step.want)
		}
		var b kv.Batch
		b.Put([]byte{byte(step.level)}, []byte("x"))
		if err := db.Apply(&b); err != nil {
			t.Fatal(err)
		}
		if err := db.Flush(); err != nil {
			t.Fatal(err)
		}
		if v, ok, err := db.Get([]byte{byte(wire.First)}); err != nil || !ok || string(v) != "x" {
			t.Errorf("%q, %v, %v", v, ok, err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
