package fsck

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// TestDirectoriesInARingAreFound has directories whose parents were made later, and some that are
// their own ancestors.
func TestDirectoriesInARingAreFound(t *testing.T) {
	parents := map[honeyant.Ino]honeyant.Ino{
		honeyant.RootIno: honeyant.RootIno, 3: honeyant.RootIno, 4: 12, 12: 10, 10: 3, // moved about
		5: 7, 7: 9, 9: 5, 11: 9, // a ring, and what hangs on it
		6: 6, 8: 99, // its own parent; a parent that is missing
	}
	var b kv.Batch
	for ino, parent := range parents {
		i := record.Inode{Attr: honeyant.Attr{Ino: ino, Mode: honeyant.ModeDir}, Parent: parent}
		b.Put(record.AppendInoKey(nil, record.TabInode, honeyant.MainVolume, ino), wire.First.Marshal(i.Fields))
	}
	db := kvtest.NewMem()
	if err := db.Apply(&b); err != nil {
		t.Fatal(err)
	}
	bad := map[string]bool{record.InoString(5): true, record.InoString(6): true, record.InoString(8): true}
	for ino, parent := range parents {
		c := checker{ctx: context.Background(), db: &reader{Reader: db}, v: honeyant.MainVolume}
		c.reachesRoot(ino, &checkedInode{parent: parent})
		if found := len(c.faults) > 0; found != bad[record.InoString(ino)] {
			t.Errorf("inode %d below %d: %v", ino, parent, c.faults)
		}
	}
}
