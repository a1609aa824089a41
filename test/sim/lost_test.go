package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/test/sim"
)

func mustAll(c *sim.Cluster, errs ...error) {
	if c.TB.Helper(); errors.Join(errs...) != nil {
		c.TB.Fatal(errs)
	}
}

// lostFiles runs fsck, and returns the paths that it lists.
func lostFiles(c *sim.Cluster) (r api.FsckReport, paths []string) {
	c.TB.Helper()
	mustAll(c, c.Host(2).Command("fsck", nil, &r))
	for _, f := range r.LostFiles {
		paths = append(paths, f.Path)
	}
	slices.Sort(paths)
	return r, paths
}

func TestFsckNamesLostFilesUntilTheyAreGivenUp(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		awaitTrash(c)
		ctx, files := c.TB.Context(), sim.Files{Host: c.Host(1)}
		mustAll(c, files.Mkdir(ctx, "d"))
		setPolicy(c, "d", "placement=pinned:"+newestStore(c, 4).Store)
		fill(c, 1, "d/f", 3, 50_000)
		kept := fill(c, 1, "kept", 3, 50_000)
		mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/d", Name: "s"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		mustAll(c, files.Remove(ctx, "d/f2"))
		c.PowerOff(4)
		sim.Sleep(30 * time.Second)
		if r, paths := lostFiles(c); r.Bad() || len(paths) > 0 {
			t.Errorf("a machine is only down: %+v", r)
		}

		mustAll(c, c.Leader().Command("node.remove", api.RemoveRequest{Node: "n4", Force: true}, nil))
		setPolicy(c, "d", "placement=spread")
		sim.Sleep(time.Minute)
		r, paths := lostFiles(c)
		live := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return strings.HasPrefix(p, "/.trash/") && strings.HasSuffix(p, "/d/f2") })
		if want := "[/.snapshots/s/d/f0 /.snapshots/s/d/f1 /.snapshots/s/d/f2 /d/f0 /d/f1]"; r.OK || !r.Bad() || fmt.Sprint(live) != want || len(paths) != 6 {
			t.Errorf("%q: %+v", paths, r)
		}
		if s := status(c); s.Health != "critical" || !says(s, "--give-up") || says(s, "being copied again") {
			t.Errorf("%s: %q", s.Health, s.Summary)
		}

		if _, lines := onRecord(c, c.Host(2)); !slices.Contains(lines, "store") || !slices.Contains(lines, "store /d/f0") || !slices.Contains(lines, "store /.snapshots/s/d/f2") {
			t.Errorf("on record: %q", lines)
		}
		list, _ := onRecord(c, c.Host(2))
		mustAll(c, c.Host(2).Command("losses.ack", list.Seen, nil))

		var page api.LostPage
		if err := c.Host(2).Command("fsck.giveup", api.LostRequest{Chunks: r.LostChunks - 1}, &page); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("more is given up than was shown: %v", err)
		}
		owner, tree := c.Host(c.Leader().ID%3+1), api.OwnerRequest{Path: "/d", InVolume: true}
		mustAll(c, owner.Command("owner.take", tree, nil))
		err := c.Host(2).Command("fsck.giveup", api.LostRequest{Chunks: r.LostChunks}, &page)
		if _, lines := onRecord(c, c.Host(2)); !errors.Is(err, honeyant.Conflict) || slices.Contains(lines, "file /d/f0") {
			t.Errorf("in a directory with an owner: %v; on record: %q", err, lines)
		}
		mustAll(c, owner.Command("owner.release", tree, nil))
		sim.Sleep(5 * time.Second) // the others hear of it with their next renewal
		mustAll(c, c.Host(2).Command("fsck.giveup", api.LostRequest{Chunks: r.LostChunks}, &page))
		if left, err := files.List(ctx, "d"); len(page.Files) != 2 || len(left) > 0 || err != nil {
			t.Errorf("deleted %+v, left %q, %v", page.Files, left, err)
		}
		c.Eventually("the end of the alarm", time.Minute, func() bool { return status(c).Health == "ok" && whole(c) })
		fsck(c)
		for i := range paths {
			paths[i] = "file " + paths[i]
		}
		shownUntilAcknowledged(c, c.Host(3), paths...)
		same(c, 3, kept)
		if data, err := (sim.Files{Host: c.Host(3)}).Get(ctx, ".snapshots/s/d/f0"); err == nil { // n1 has it cached
			t.Errorf("a lost file reads as %d bytes", len(data))
		}

		mustAll(c, c.Leader().Command("trash.undelete", api.PathRequest{Path: "d/f0"}, nil))
		if r, paths := lostFiles(c); !r.Bad() || fmt.Sprint(paths) != "[/d/f0]" {
			t.Errorf("a lost file is back: %+v", r)
		}
	})
}

func TestSpaceAndCostUnderMixedPolicies(t *testing.T) {
	sim.Run(t, sim.Options{Capacity: 64 << 20}, func(c *sim.Cluster) {
		const size = 4 << 20
		awaitTrash(c)
		ctx, files := c.TB.Context(), sim.Files{Host: c.Host(1)}
		mustAll(c, files.Mkdir(ctx, "d"), files.Mkdir(ctx, "d/own"))
		setPolicy(c, "d", "copies=3")
		setPolicy(c, "d/own", "copies=3")
		fill(c, 1, "d/f", 2, size/2)
		fill(c, 1, "d/own/f", 1, size)
		for _, try := range []struct {
			req             handlers.PolicyRequest
			copies, dropped uint64
		}{
			{handlers.PolicyRequest{Set: []string{"copies=1"}}, 1, 2 * size},
			{handlers.PolicyRequest{Remove: true}, 2, size},
			{handlers.PolicyRequest{Set: []string{"trash=1d"}}, 3, 0},
		} {
			var cost api.PolicyCost
			try.req.Path, try.req.InVolume = "d", true
			mustAll(c, c.Host(2).Command("policy.try", try.req, &cost))
			if cost.DroppedBytes != try.dropped || cost.Removes != (try.dropped > 0) || cost.CopiedBytes > 0 || uint64(cost.Policy.Copies) != try.copies {
				t.Errorf("%+v: %+v", try.req, cost)
			}
		}

		mustAll(c, files.Remove(ctx, "d/own/f0"))
		sim.Sleep(time.Minute)
		if b := status(c).Bytes; b.Used < 2*size || b.Used > 2*size*11/10 || b.Trash != size || b.Used+b.Available > b.Capacity {
			t.Errorf("two times %d bytes, one of them deleted: %+v", size, b)
		}
	})
}
