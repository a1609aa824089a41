package snapshot_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

func TestARestoreNamesFilesWithLostData(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		save(t, r.a, "d/large", vfstest.Bytes(100_000, 1))
		save(t, r.a, "d/small", []byte("in the metadata"))
		r.create("/d", "s")
		for _, c := range []struct {
			from, to, missing string
			lost              bool
		}{{"/d", "/whole", "", false}, {"/d", "/tree", "/tree/large", true}, {"/d/large", "/one", "/one", true}, {"/d/small", "/small", "", true}} {
			r.gone = func(*meta.ChunkInfo) bool { return c.lost }
			r.lead(r.c.Leader.Direct())
			done, err := r.restore(snapshot.Wanted{Path: c.from, Name: "s", To: c.to})
			got := ""
			for _, f := range done.MissingFiles {
				got += f.Path
			}
			if err != nil || done.Error != "" || got != c.missing || int(done.Missing) != len(done.MissingFiles) {
				t.Errorf("%s to %s: %+v, %v", c.from, c.to, done, err)
			}
		}
	})
}

// restless makes a clone find that the files "busy-*" have changed, however often it looks.
type restless struct{ meta.Doer }

func (d restless) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	reply, err := d.Doer.Do(ctx, op)
	switch r := reply.(type) {
	case *meta.FollowReply:
		r.Whole = false
	case *meta.ClonedReply:
		page := op.(*meta.CloneEntries)
		from, _ := meta.Do(ctx, d.Doer, &meta.ReadDir{Volume: page.Volume, Dir: page.Src})
		for _, e := range from.Entries {
			to, _ := meta.Do(ctx, d.Doer, &meta.Lookup{Volume: page.Volume, Parent: page.Dst, Name: e.Name})
			if r.EOF && strings.HasPrefix(e.Name, "busy-") {
				r.Left = append(r.Left, meta.Cloned{Name: e.Name, Src: e.Ino, Dst: to.Attr.Ino, Type: e.Type, More: true})
			}
		}
	}
	return reply, err
}

func TestARestoreNamesFilesThatChangedDuringTheirClone(t *testing.T) {
	for _, busy := range []int{1, 21} {
		runAs(t, true, func(t *testing.T, r *rig) {
			r.ok(r.a.Mkdir("d"))
			save(t, r.a, "d/calm", []byte("as it was"))
			for n := range busy {
				save(t, r.a, fmt.Sprint("d/busy-", n), []byte("changing"))
			}
			r.lead(restless{r.c.Leader.Direct()})
			r.create("/d", "s")
			r.lead(r.c.Leader.Direct())
			for _, name := range []string{"/busy-0", "/calm"} {
				done, err := r.restore(snapshot.Wanted{Path: "/d" + name, Name: "s", To: name})
				r.ok(err)
				want := name != "/calm" || busy > 20 // a snapshot lists no more, and then vouches for none
				if named := done.Missing > 0 && done.MissingFiles[0].Path == name; named != want {
					t.Errorf("%s beside %d that changed: %+v", name, busy, done)
				}
			}
		})
	}
}
