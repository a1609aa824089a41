package pebblekv

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// formats are those of Pebble's files, each from a level of the colony's formats on. Pebble
// converts a database for good, and the metadata travel to other machines as Pebble's files, so a
// later one must wait until all machines know it.
var formats = []struct {
	since  wire.Level
	pebble pebble.FormatMajorVersion
}{
	{wire.First, pebble.FormatTableFormatV6},
}

func formatAt(l wire.Level) pebble.FormatMajorVersion {
	format := formats[0].pebble
	for _, f := range formats {
		if f.since <= l {
			format = f.pebble
		}
	}
	return format
}

// Convert lets the database use the files of a level. It cannot be taken back.
func (d *DB) Convert(l wire.Level) error {
	want := formatAt(l)
	if d.db.FormatMajorVersion() >= want {
		return nil
	}
	return d.guarded("pebblekv.Convert", func() error { return d.db.RatchetFormatMajorVersion(want) })
}
