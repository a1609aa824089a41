package snapshot_test

import (
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

func (r *rig) apply(op meta.Op) meta.Reply {
	r.t.Helper()
	return metatest.OK(r.t, r.c.Leader.Direct(), op)
}

func (r *rig) inoOf(at string) honeyant.Ino {
	r.t.Helper()
	ino := honeyant.RootIno
	for name := range strings.SplitSeq(at, "/") {
		ino = r.apply(&meta.Lookup{Volume: honeyant.MainVolume, Parent: ino, Name: name}).(*meta.EntryReply).Attr.Ino
	}
	return ino
}

// wantNames checks a directory, and that the metadata are sound.
func (r *rig) wantNames(at string, want ...string) {
	r.t.Helper()
	page, err := meta.Do(r.t.Context(), r.c.Leader.Direct(), &meta.ReadDir{Volume: honeyant.MainVolume, Dir: r.inoOf(at), Plus: true})
	r.ok(err)
	var names []string
	for _, e := range page.Entries {
		names = append(names, e.Name)
	}
	if slices.Sort(names); !slices.Equal(names, want) {
		r.t.Fatalf("%s has %q, want %q", at, names, want)
	}
	r.ok(metatest.Sound(r.c.State()))
}

// Level 2 did not save the directory of a linked bucket, so its snapshots lost that with the link:
// see history.ErrLinkLost.
func TestSnapshotOfLevel2OpensWithoutItsLostLink(t *testing.T) {
	const volume, marker = honeyant.MainVolume, "linked-bucket"
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, c: vfstest.NewClusterAt(t, 1, 1<<30, feature.LinksInViews-1)}
		r.state = r.c.State()
		r.lead(r.c.Leader.Direct())
		t.Cleanup(func() { r.group.Close() })
		restore := func(w snapshot.Wanted) {
			got, err := r.restore(w)
			if err != nil || got.Error != "" {
				t.Fatalf("%+v, %v", got, err)
			}
		}
		link := func() {
			r.apply(&meta.Make{Volume: volume, Parent: r.inoOf("d"), Name: "b", Mode: honeyant.ModeDir | 0o755, LinkRoot: true})
			r.apply(&meta.Make{Volume: volume, Parent: r.inoOf("d/b"), Name: marker, Mode: honeyant.ModeSymlink | 0o777, Target: "s3://test"})
		}
		r.apply(&meta.Make{Volume: volume, Parent: honeyant.RootIno, Name: "d", Mode: honeyant.ModeDir | 0o755})
		r.apply(&meta.Make{Volume: volume, Parent: r.inoOf("d"), Name: "f", Mode: honeyant.ModeFile | 0o644})
		link()
		r.create("/", "s")
		r.wantNames(path.Join(honeyant.SnapshotDir, "s/d/b"), marker)
		r.apply(&meta.Unlink{Volume: volume, Parent: r.inoOf("d/b"), Name: marker, Discard: true})
		r.apply(&meta.Rmdir{Volume: volume, Parent: r.inoOf("d"), Name: "b"})

		r.apply(meta.RaiseLevel(wire.Newest))
		r.lead(r.c.Leader.Direct())
		r.wantNames(path.Join(honeyant.SnapshotDir, "s/d"), "f")
		restore(snapshot.Wanted{Path: "/d", Name: "s", To: "/unlinked"})
		r.wantNames("unlinked", "f")
		r.create("/", "later")
		r.wantNames(path.Join(honeyant.SnapshotDir, "later/d"), "f")

		link()
		r.create("/", "again")
		restore(snapshot.Wanted{Path: "/d", Name: "again", Replace: true})
		r.wantNames("d/b", marker)
	})
}
