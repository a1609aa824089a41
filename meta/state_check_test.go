package meta_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/fsck"
	"github.com/honeyant/honeyant/meta/metatest"
)

// smallTree has of each kind of record at least one: directories, links, packs, queued data,
// orphans, attributes, locks.
func smallTree(t *testing.T) kv.DB {
	db := kvtest.NewMem()
	b := metatest.NewBare(t, db)
	do := func(op meta.Op) meta.Reply {
		t.Helper()
		reply, err := b.Do(op)
		if err != nil {
			t.Fatalf("%T: %v", op, err)
		}
		return reply
	}
	made := func(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
		op := &meta.Make{Volume: honeyant.MainVolume, Parent: parent, Name: name, Mode: mode, Exclusive: true}
		return do(op).(*meta.EntryReply).Attr.Ino
	}
	high := made(honeyant.RootIno, "high", honeyant.ModeDir|0o755)
	low := made(high, "low", honeyant.ModeDir|0o755)
	chunk := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 1, 7), Sum: honeyant.ChunkSum{Length: 5000}, Replicas: []honeyant.Replica{{Store: b.Stores[0], Generation: 1}}}
	for i, dir := range []honeyant.Ino{honeyant.RootIno, high, low, low, low} {
		ino := made(dir, fmt.Sprint("file", i), honeyant.ModeFile|0o644)
		do(&meta.Commit{Volume: honeyant.MainVolume, Ino: ino, Chunks: []honeyant.ChunkRef{chunk},
			Extents: []honeyant.Extent{{Length: 1000, Chunk: chunk.ID, ChunkOffset: uint32(i * 1000)}}})
		do(&meta.SetXattr{Volume: honeyant.MainVolume, Ino: ino, Name: "user.n", Value: []byte{byte(i)}})
		do(&meta.Link{Volume: honeyant.MainVolume, Ino: ino, Parent: high, Name: fmt.Sprint("link", i)})
	}
	return db
}

// TestCheckFindsEachMissingRecord deletes one record of a volume after the other: each is missed,
// and a check that goes through the metadata in shares for want of memory finds what one at a time
// finds.
func TestCheckFindsEachMissingRecord(t *testing.T) {
	db := smallTree(t)
	if faults, err := fsck.Run(t.Context(), db, 3); err != nil || len(faults) > 0 {
		t.Fatal(faults, err)
	}
	var records []kv.Change
	if err := db.Scan([]byte{0}, []byte{255}, func(k, v []byte) bool {
		if len(k) > 5 && honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])) == honeyant.MainVolume {
			records = append(records, kv.Change{Key: slices.Clone(k), Value: slices.Clone(v)})
		}
		return true
	}); err != nil {
		t.Fatal(err)
	}
	if len(records) < 30 {
		t.Fatalf("%d records", len(records))
	}
	for _, r := range records {
		var gone, back kv.Batch
		gone.Delete(r.Key)
		back.Put(r.Key, r.Value)
		if err := db.Apply(&gone); err != nil {
			t.Fatal(err)
		}
		whole := checked(t, db, 1<<30)
		if len(whole) == 0 {
			t.Errorf("%q is not missed", r.Key)
		}
		for _, items := range []int{1, 4} {
			if shares := checked(t, db, items); !slices.Equal(whole, shares) {
				t.Errorf("without %q: %q, with %d at a time %q", r.Key, whole, items, shares)
			}
		}
		if err := db.Apply(&back); err != nil {
			t.Fatal(err)
		}
	}
}

func checked(t *testing.T, db kv.Reader, items int) []string {
	t.Helper()
	faults, err := fsck.Run(t.Context(), db, items)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, f := range faults {
		lines = append(lines, f.String())
	}
	slices.Sort(lines)
	return lines
}
