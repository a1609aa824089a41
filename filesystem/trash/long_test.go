package trash_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// makeLong makes a file below /top whose path has size bytes, from names of about step bytes.
func (r *bare) makeLong(size, step int) string {
	at := "/top/"
	r.make(at)
	for size-len(at) > step+1 {
		at += strings.Repeat("d", step) + "/"
		r.make(at)
	}
	at += strings.Repeat("f", size-len(at))
	r.make(at)
	return at
}

func TestLongPathsComeBack(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		most, _ := record.TrashLimits(r.b.Env.Level)
		for _, size := range []int{1009, 1010, 1782, 1783, most} {
			file := r.makeLong(size, 200)
			names := r.count(r.ino("/top"))
			for _, at := range []string{file, file[:strings.LastIndex(file, "/")], "/top"} {
				r.remove(at, 0)
				r.pass(0)
				r.ok(metatest.Sound(r.b.DB))
				if l := r.list(file); l.Files != 1 {
					t.Errorf("%d bytes: %d entries are listed", size, l.Files)
				}
				r.restoreAll(trash.Wanted{Path: at})
				if r.ino(file) == 0 || r.count(r.ino("/top")) != names {
					t.Fatalf("%d bytes: restoring the first %d has not brought all back", size, len(at))
				}
			}
			r.remove("/top", 0)
			r.endsEmpty()
		}
	})
}

func TestTheDeepestPathComesBack(t *testing.T) {
	r := newBare(t, wire.Newest, nil)
	_, depth := record.TrashLimits(wire.Newest)
	dir := honeyant.RootIno
	for range depth - 1 {
		dir = program(r, &meta.Make{Volume: r.Volume, Parent: dir, Name: "d", Mode: honeyant.ModeDir | 0o755}).Attr.Ino
	}
	file := strings.Repeat("/d", depth-1) + "/f"
	r.make(file, file+"-dir/", file+"-dir/too-deep")
	gone := strings.Repeat("/d", depth-3)
	if !testing.Short() {
		gone = "/d"
	}
	r.remove(gone, 0)
	r.pass(0)
	if done := r.restoreAll(trash.Wanted{Path: gone}); done.Purged != 1 || r.ino(file) == 0 {
		t.Errorf("%d restored, %d purged", done.Files, done.Purged)
	}
	r.endsEmpty()
}

func TestALongerPathIsALoss(t *testing.T) {
	for level, size := range map[wire.Level]int{wire.Fourth: 4097, wire.Newest: record.MaxTrashPath + 1} {
		r := newBare(t, level, nil)
		r.makeLong(size, 200)
		r.remove("/top", 0)
		if done := r.restoreAll(trash.Wanted{Path: "/top"}); done.Purged != 1 {
			t.Errorf("level %d: %d restored, %d purged", level, done.Files, done.Purged)
		}
		r.endsEmpty()
	}
}
