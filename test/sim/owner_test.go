package sim_test

import (
	"bytes"
	"context"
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
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

// claimant is a machine that wants the directory db.
type claimant struct {
	sim.Files
	c *sim.Cluster
}

func claimantOn(c *sim.Cluster, id honeyant.NodeID) claimant {
	return claimant{sim.Files{Host: c.Host(id)}, c}
}

func (m claimant) ask(method string, req api.OwnerRequest) (o api.Ownership, err error) {
	req.Path, req.InVolume = "db", true
	err = m.Host.Command(method, req, &o)
	return o, err
}

func (m claimant) must(method string, req api.OwnerRequest) api.Ownership {
	m.c.TB.Helper()
	o, err := m.ask(method, req)
	mustAll(m.c, err)
	return o
}

func (m claimant) take() api.Ownership {
	m.c.TB.Helper()
	return m.must("owner.take", api.OwnerRequest{Holder: "test"})
}

// await polls as a standby does.
func (m claimant) await(within time.Duration) {
	m.c.TB.Helper()
	began := time.Now()
	m.c.Eventually("the directory is taken", within, func() bool {
		_, err := m.ask("owner.take", api.OwnerRequest{})
		return err == nil
	})
	if m.c.TB.Logf("taken after %v", time.Since(began)); time.Since(began) > within {
		m.c.TB.Errorf("that is more than %v", within)
	}
}

func (m claimant) open(path string) *vfs.File {
	m.c.TB.Helper()
	a, err := m.Stat(context.Background(), path)
	mustAll(m.c, err)
	f, err := m.Host.Volume().Open(context.Background(), a.Ino, vfs.OpenFlags{Read: true, Write: true})
	mustAll(m.c, err)
	return f
}

// create makes an empty file, which waits for nobody under an exclusive lease.
func (m claimant) create(dir, name string) error {
	ctx := context.Background()
	a, err := m.Stat(ctx, dir)
	if err != nil {
		return err
	}
	_, f, err := m.Host.Volume().Create(ctx, vfs.NewNode{Parent: a.Ino, Name: name, Mode: 0o644}, vfs.OpenFlags{Write: true}, false)
	if err != nil {
		return err
	}
	return f.Release(ctx, 0)
}

func wantKind(c *sim.Cluster, what string, err error, kind honeyant.Kind, words ...string) {
	c.TB.Helper()
	if !errors.Is(err, kind) || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(honeyant.Plain(err), w) }) {
		c.TB.Errorf("%s: got %v, want %v with %q", what, err, kind, words)
	}
}

func TestOwnerCommands(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, a, b := context.Background(), claimantOn(c, 2), claimantOn(c, 3)
		mustAll(c, b.Mkdir(ctx, "db"), b.Create(ctx, "db/f", []byte("old")))
		if o := a.must("owner.get", api.OwnerRequest{}); o.Node != "" || o.Epoch != 0 {
			t.Errorf("an ordinary directory: %+v", o)
		}
		first := a.take()
		if first.Node != "n2" || first.Holder != "test" || !first.Mine || first.Epoch == 0 || first.Path != "/db" || a.take().Epoch != first.Epoch {
			t.Errorf("taken: %+v", first)
		}
		began := time.Now()
		_, err := b.ask("owner.take", api.OwnerRequest{})
		if wantKind(c, "a second take", err, honeyant.Conflict, "n2", `"test"`); !api.Owned(err) || time.Since(began) > 100*time.Millisecond {
			t.Errorf("it failed after %v with %v", time.Since(began), err)
		}
		_, err = b.ask("owner.release", api.OwnerRequest{})
		wantKind(c, "release by another machine", err, honeyant.Stale, "n2")
		_, err = a.ask("owner.release", api.OwnerRequest{Epoch: first.Epoch + 1})
		wantKind(c, "release of another epoch", err, honeyant.Stale, "epoch")
		_, err = b.ask("owner.rm", api.OwnerRequest{})
		wantKind(c, "rm with an owner", err, honeyant.Conflict, "owner release")
		_, err = a.ask("owner.take", api.OwnerRequest{Holder: "two\nlines"})
		wantKind(c, "a bad label", err, honeyant.Invalid, "one line")
		for path, kind := range map[string]honeyant.Kind{"/": honeyant.Invalid, "db/f": honeyant.Invalid, "none": honeyant.NotExist} {
			wantKind(c, "take "+path, a.Host.Command("owner.take", api.OwnerRequest{Path: path, InVolume: true}, nil), kind)
		}
		var why api.WhyReport
		mustAll(c, b.Host.Command("file.why", api.PathRequest{Path: "/db/f"}, &why))
		if why.Owner == nil || why.Owner.Node != "n2" || why.Owner.Mine || !strings.Contains(strings.Join(why.Sentences, " "), `owns /db for "test"`) {
			t.Errorf("why: %+v", why)
		}

		c.Stop(2)
		_, err = b.ask("owner.take", api.OwnerRequest{})
		wantKind(c, "a take during the owner's restart", err, honeyant.Conflict)
		c.Start(2)
		mustAll(c, a.Put(ctx, "db/f", []byte("new")))
		var all []api.Ownership
		if mustAll(c, b.Host.Command("owner.ls", nil, &all)); len(all) != 1 || all[0].Node != "n2" || all[0].Epoch != first.Epoch {
			t.Errorf("after the restart: %+v", all)
		}

		a.must("owner.release", api.OwnerRequest{Epoch: first.Epoch})
		a.must("owner.release", api.OwnerRequest{Epoch: first.Epoch})
		if second := b.take(); second.Epoch <= first.Epoch || len(second.KeptOut) > 0 {
			t.Errorf("the second owner: %+v", second)
		}
		b.must("owner.release", api.OwnerRequest{})
		a.must("owner.rm", api.OwnerRequest{})
		if mustAll(c, b.Host.Command("owner.ls", nil, &all)); len(all) != 0 {
			t.Errorf("after rm: %+v", all)
		}
		fsck(c)
	})
}

// The old owner has a journal, dirty bytes and an open file when it fails. None of that reaches the
// tree: not under the new owner, not after its release, and not when the old one is back in charge.
func TestNothingOfAnOldOwnerArrives(t *testing.T) {
	slow := func(c *sim.Cluster, id honeyant.NodeID) {
		for _, h := range c.Hosts() {
			c.World.Delay(id, h.ID, 12*time.Second) // all that it sends arrives, but late
		}
	}
	cut := func(c *sim.Cluster, id honeyant.NodeID) { c.World.Isolate(id) }
	for _, tc := range []struct {
		name          string
		fail          func(*sim.Cluster, honeyant.NodeID)
		leads, forced bool
		released      bool // before the old owner is back
	}{
		{name: "cut off", fail: cut},
		{name: "cut off as leader", fail: cut, leads: true},
		{name: "cut off until the release", fail: cut, released: true},
		{name: "slow", fail: slow, released: true},
		{name: "cut off and forced", fail: cut, forced: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				ctx, id := context.Background(), c.Leader().ID
				if !tc.leads {
					id = id%3 + 1
				}
				a, b := claimantOn(c, id), claimantOn(c, id%3+1)
				want := map[string][]byte{"db/data": bytes.Repeat([]byte("a"), 50_000), "db/name": []byte("name")}
				mustAll(c, a.Mkdir(ctx, "db"), a.Create(ctx, "db/data", want["db/data"]))
				data := a.open("db/data") // before the tree exists
				defer data.Release(ctx, 0)
				a.take()
				b.Host.Volume()
				sim.Sleep(2 * time.Second)
				for range 3 { // it gets the lease
					mustAll(c, a.Create(ctx, "db/gone", nil), a.Remove(ctx, "db/gone"))
				}
				mustAll(c, a.Create(ctx, "db/name", want["db/name"]))

				tc.fail(c, id)
				a.Unsynced = true
				_, err := data.WriteAt(ctx, []byte("old"), 0, vfs.WriteFlags{})
				mustAll(c, err, a.create("db", "late"))
				if s := a.Host.Volume().Stats(); s.Journal.Records == 0 || s.DirtyBytes == 0 {
					t.Fatalf("nothing is pending: %+v", s)
				}
				renamed := make(chan error, 1)
				go func() { renamed <- a.Rename(ctx, "db/name", "db/renamed", true) }()
				if tc.forced {
					b.must("owner.take", api.OwnerRequest{Force: true})
				} else {
					b.await(10 * time.Second)
				}
				mustAll(c, b.Put(ctx, "db/new", nil))
				if tc.released {
					b.must("owner.release", api.OwnerRequest{})
				}
				c.Heal()
				if <-renamed == nil {
					t.Error("the old owner's rename succeeded")
				}
				sim.Sleep(20 * time.Second)

				wantKind(c, "the old owner's sync", a.Sync(ctx), honeyant.Unavailable)
				a.Unsynced = false
				wantKind(c, "overwrite", a.Overwrite(ctx, "db/data", []byte("old")), honeyant.ReadOnly)
				wantKind(c, "rename", a.Rename(ctx, "db/name", "db/renamed", true), honeyant.ReadOnly)
				mustAll(c, a.Put(ctx, "outside", nil))
				same(c, id, want)
				if o := a.must("owner.get", api.OwnerRequest{}); !slices.Equal(o.KeptOut, []string{id.String()}) {
					t.Errorf("the tree is %+v", o)
				}
				b.must("owner.release", api.OwnerRequest{})
				wantKind(c, "create after the release", a.Put(ctx, "db/late", nil), honeyant.ReadOnly, "owner take")
				a.take()
				for range 2 {
					_, err = data.WriteAt(ctx, []byte("old"), 0, vfs.WriteFlags{})
					wantKind(c, "the old descriptor", err, honeyant.ReadOnly)
				}
				mustAll(c, a.Put(ctx, "db/again", nil))
				names, err := b.List(ctx, "db")
				if slices.Sort(names); err != nil || fmt.Sprint(names) != "[again data name new]" {
					t.Errorf("db has %v: %v", names, err)
				}
				same(c, b.Host.ID, want)
				fsck(c)
			})
		})
	}
}

// A new leader gives the owner the full time to be heard.
func TestOwnerKeepsItsTreeUnderANewLeader(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, leader := context.Background(), c.Leader().ID
		a, b := claimantOn(c, leader%3+1), claimantOn(c, (leader+1)%3+1)
		mustAll(c, a.Mkdir(ctx, "db"), a.Create(ctx, "db/f", nil), b.Put(ctx, "other", nil))
		a.take()
		f := a.open("db/f")
		defer f.Release(ctx, 0)
		c.PowerOff(leader)
		for range 40 {
			if _, err := b.ask("owner.take", api.OwnerRequest{}); !api.Owned(err) {
				t.Fatalf("a take gave %v", err)
			}
			sim.Sleep(250 * time.Millisecond)
		}
		_, err := f.WriteAt(ctx, []byte("x"), 0, vfs.WriteFlags{})
		mustAll(c, err, f.Fsync(ctx, false))
		wantKind(c, "another machine's write", b.Put(ctx, "db/g", nil), honeyant.ReadOnly)
	})
}

func TestOwnedTreesWithSnapshotsTrashAndQuotas(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		awaitTrash(c)
		ctx, a, b, limit := context.Background(), claimantOn(c, 2), claimantOn(c, 1), int64(2)
		data := bytes.Repeat([]byte("x"), 20_000)
		mustAll(c, a.Mkdir(ctx, "db"), a.Create(ctx, "db/f", data), a.Create(ctx, "db/g", data))
		a.take()

		// Any machine may set a quota or a policy, and the leader applies them.
		mustAll(c, b.Host.Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "db", InVolume: true}, Files: &limit}, nil),
			b.Host.Command("policy.set", handlers.PolicyRequest{Path: "db", InVolume: true, Set: []string{"copies=1"}}, nil))
		sim.Sleep(5 * time.Second)
		wantKind(c, "a third file", a.Create(ctx, "db/h", nil), honeyant.Quota)

		mustAll(c, b.Host.Command("snapshot.begin", snapshot.Request{Path: "/db", Name: "one"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		same(c, 1, map[string][]byte{honeyant.SnapshotDir + "/one/db/f": data})
		restore := func(w snapshot.Wanted) error {
			var r snapshot.Restored
			w.Name = "one"
			if err := b.Host.Command("snapshot.bring", w, &r); err != nil {
				return err
			}
			c.Eventually("the restore ends", time.Minute, func() bool {
				return b.Host.Command("snapshot.restored", snapshot.RestoredRequest{ID: r.ID}, &r) == nil && r.Done
			})
			if r.Error != "" {
				return errors.New(r.Error)
			}
			return nil
		}
		wantKind(c, "restore over the tree", restore(snapshot.Wanted{Path: "/db", Replace: true}), honeyant.ReadOnly, "n2", "--to")
		wantKind(c, "restore into the tree", restore(snapshot.Wanted{Path: "/db/f", Replace: true}), honeyant.ReadOnly)
		mustAll(c, restore(snapshot.Wanted{Path: "/db", To: "/copy"}), b.Overwrite(ctx, "copy/f", []byte("free")))

		mustAll(c, a.Remove(ctx, "db/f"), a.Remove(ctx, "db/g"))
		sim.Sleep(10 * time.Second)
		wantKind(c, "undelete into the tree", b.Host.Command("trash.undelete", trash.Wanted{Path: "db/f"}, nil), honeyant.ReadOnly, "--to")
		mustAll(c, b.Host.Command("trash.undelete", trash.Wanted{Path: "db/g", To: "/g"}, nil), b.Overwrite(ctx, "g", []byte("free")))

		// What is restored into a released tree belongs to its next owner.
		a.must("owner.release", api.OwnerRequest{})
		mustAll(c, b.Host.Command("trash.undelete", trash.Wanted{Path: "db/f"}, nil), restore(snapshot.Wanted{Path: "/db/g"}))
		a.take()
		for _, name := range []string{"db/f", "db/g"} {
			wantKind(c, "overwrite "+name, b.Overwrite(ctx, name, []byte("no")), honeyant.ReadOnly)
			same(c, 1, map[string][]byte{name: data})
		}
		fsck(c)
	})
}
