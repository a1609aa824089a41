package meta

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// What the first release has stored is written back by this program, at level 1, byte for byte: the
// first release may read it again. The directory is that of test/upgrade.
func TestRecordsOfTheFirstRelease(t *testing.T) {
	db, err := pebblekv.Open(releasedDatabase(t), pebblekv.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	seen := map[byte]int{}
	err = db.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		var fields func(*wire.Codec)
		switch key[0] {
		case record.TabInode:
			fields = new(record.Inode).Fields
		case record.TabDentry:
			fields = new(record.Dentry).Fields
		case record.TabExtent:
			fields = new(record.Extent).Fields
		case record.TabChunk:
			fields = new(record.Chunk).Fields
		case record.TabVolume:
			fields = new(volumeRecord).fields
		case record.TabUsage:
			fields = new(record.Usage).Fields
		case record.TabSession:
			fields = new(sessionRecord).fields
		case record.TabSlot:
			fields = new(slotRecord).fields
		case record.TabNode:
			fields = new(nodeRecord).fields
		case record.TabStore:
			fields = new(storeRecord).fields
		case record.TabToken:
			fields = new(Token).record
		case record.TabApplied:
			fields = new(appliedRecord).fields
		default:
			return true
		}
		seen[key[0]]++
		if err := wire.Unmarshal(value, fields); err != nil {
			t.Errorf("%s: %v", record.KeyString(key), err)
		} else if again := wire.First.Marshal(fields); !bytes.Equal(again, value) {
			t.Errorf("%s was % x, and would be written as % x", record.KeyString(key), value, again)
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range []byte{record.TabInode, record.TabDentry, record.TabExtent, record.TabChunk, record.TabVolume, record.TabUsage, record.TabNode, record.TabStore, record.TabToken, record.TabApplied} {
		if seen[table] == 0 {
			t.Errorf("there is no record of table %q", table)
		}
	}
}

func releasedDatabase(t *testing.T) string {
	t.Helper()
	in, err := os.Open("../test/upgrade/testdata/stored-1.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	z, err := gzip.NewReader(in)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		if name, ok := strings.CutPrefix(h.Name, "meta/db-1/"); ok {
			raw, err := io.ReadAll(r)
			if err := errors.Join(err, os.WriteFile(filepath.Join(dir, filepath.Base(name)), raw, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
	}
}
