package meta_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

func (b *bare) details(name string) *meta.Details {
	b.t.Helper()
	return b.ok(&meta.Lookup{Volume: 1, Parent: honeyant.RootIno, Name: name, Details: true}).(*meta.EntryReply).Details
}

func TestDetailsOfALookupAreBounded(t *testing.T) {
	b, file := newBare(t, 2)
	b.ok(&meta.SetXattr{Volume: 1, Ino: file, Name: "user.a", Value: make([]byte, 4096)})
	for i := range uint64(17) {
		if d := b.details("file"); !d.Told || len(d.Extents) != int(i) || len(d.Xattrs) != 1 {
			t.Fatalf("with %d extents: %+v", i, d)
		}
		b.ok(&meta.Commit{Volume: 1, Ino: file, Extents: []honeyant.Extent{{Offset: 200 * i, Length: 1, Inline: []byte("x")}}})
	}
	b.ok(&meta.SetXattr{Volume: 1, Ino: file, Name: "user.b", Value: []byte("x")})
	if d := b.details("file"); d.Told || len(d.Extents)+len(d.Xattrs) > 0 {
		t.Errorf("beyond the bounds: %+v", d)
	}
}

func TestLookupFindsAFileWhoseChunkIsUnknown(t *testing.T) {
	b, _ := newBare(t, 2)
	ref, _ := b.pack(1, "a")
	var damage kv.Batch
	damage.Delete(keys.ChunkKey(keys.TabChunk, 1, ref.ID))
	if err := b.db.Apply(&damage); err != nil {
		t.Fatal(err)
	}
	if d := b.details("a"); d != nil {
		t.Errorf("details %+v", d)
	}
}

// Older programs would load all of a file whose extents a listing tells.
func TestListingsTellLargeFilesFromLevel4(t *testing.T) {
	b, file := newBare(t, 2)
	b.ok(&meta.SetAttr{Volume: 1, Ino: file, Valid: meta.SetSize, Size: meta.SmallFile + 1})
	for _, level := range []wire.Level{wire.Third, wire.Fourth} {
		b.env.Level = level
		r := b.ok(&meta.ReadDir{Volume: 1, Dir: honeyant.RootIno, Plus: true, Data: true}).(*meta.ReadDirReply)
		if told := slices.ContainsFunc(r.Entries, func(e meta.DirEntry) bool { return e.Told }); told != (level == wire.Fourth) {
			t.Errorf("level %d: told is %v", level, told)
		}
	}
}

func TestListedXattrsAreBounded(t *testing.T) {
	b, _ := newBare(t, 2)
	for i := range 140 {
		made := b.ok(&meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: fmt.Sprint(i), Mode: honeyant.ModeDir | 0o755}).(*meta.EntryReply)
		b.ok(&meta.SetXattr{Volume: 1, Ino: made.Attr.Ino, Name: "user.a", Value: make([]byte, 4090)})
	}
	reply := b.ok(&meta.ReadDir{Volume: 1, Dir: honeyant.RootIno, Plus: true, Xattrs: true}).(*meta.ReadDirReply)
	for level, want := range map[wire.Level]int{4: 0, 5: 128} {
		var got meta.ReadDirReply
		if err := wire.Unmarshal(level.Marshal(reply.Fields), got.Fields); err != nil {
			t.Fatal(err)
		}
		told := 0
		for _, e := range got.Entries {
			told += len(e.Xattrs)
		}
		if told != want || len(got.Entries) != len(reply.Entries) {
			t.Errorf("level %d: %d of %d entries have theirs, want %d", level, told, len(got.Entries), want)
		}
	}
}
