package sim_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// With two stores, any other member would become the witness.
func TestAClientUsesFilesAndNeverVotes(t *testing.T) {
	box := newInbox(t)
	sim.Run(t, sim.Options{Nodes: 2, NAT: []honeyant.NodeID{3}}, func(c *sim.Cluster) {
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL}})
		client := c.JoinClient()
		same(c, 1, fill(c, 3, "mine", 2, 300_000))
		same(c, 3, fill(c, 1, "theirs", 2, 300_000))
		d := newDatabase(c, 3)
		d.fillLog()
		c.Kill(3)
		c.Stop(1)
		c.Start(1) // an only voter compares logs with all who may have one
		c.Start(3)
		client.Volume()
		d.check(3, databasePath)
		sim.Sleep(2 * time.Minute)

		var s api.Status
		mustAll(c, client.Command("status", nil, &s))
		if n := nodeIn(s, 3); !n.Client || n.Role != "none" || n.CapacityBytes != 0 || s.Health != "ok" {
			t.Errorf("%+v; %s: %q", n, s.Health, s.Summary)
		}
		var tokens []api.TokenStatus
		mustAll(c, c.Host(1).Command("token.ls", nil, &tokens))
		if n := len(slices.DeleteFunc(tokens, func(k api.TokenStatus) bool { return !k.Client })); n != 1 {
			t.Errorf("%d tokens admit clients", n)
		}
		for _, name := range strings.Fields(`colony.data colony.contents store.ls worker.ls backup.ls snapshot.ls trash.ls
			trash.ls.start quota.ls losses.ls owner.ls service.ls volumes.ls volumes.stamp patience.get upgrade days colony.trips`) {
			if err := client.Command(name, nil, nil); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		mustAll(c, client.Command("file.why", map[string]string{"path": databasePath}, nil))
		for _, step := range []string{"create", "enter", "leave", "remove"} {
			mustAll(c, client.Command("volumes."+step, map[string]string{"name": "data"}, nil))
		}
		var report alerts.Report
		mustAll(c, client.Command("alerts.ls", nil, &report))
		if len(report.Ways) != 1 || strings.Contains(fmt.Sprint(report), strings.TrimPrefix(box.URL, "http://")) {
			t.Errorf("the client sees %+v", report)
		}
	})
}

// The new session commits the chunks of the expired one, and then closes it.
func TestAClientStoresItsChangesLate(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		ctx, files := c.TB.Context(), sim.Files{Host: c.JoinClient(), Unsynced: true}
		v := files.Host.Volume()
		mustAll(c, files.Mkdir(ctx, "d"))
		want := map[string][]byte{}
		for n := range 60 {
			name := fmt.Sprint("d/", n)
			want[name] = bytes.Repeat([]byte{byte(n)}, 30_000)
			mustAll(c, files.Create(ctx, name, want[name]))
		}
		c.World.Isolate(2)
		before := v.Stats()
		if before.Journal.Records == 0 {
			t.Fatalf("nothing is pending: %+v", before)
		}
		sim.Sleep(11 * time.Minute)
		c.Heal()
		c.Eventually("a new session", time.Minute, func() bool { return v.Stats().Session != before.Session })
		mustAll(c, files.Sync(ctx))
		same(c, 1, want)
	})
}

func TestAStoreConfirmsTheDamageThatAClientFinds(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("both", "copies=2 bucket=cold"))
		b.must(b.write("both/f"))
		client := b.JoinClient()
		b.awaitCopies("both/f", 1, 1)
		b.flipOnDisk(1, "both/f")
		b.readAll(client)
		sim.Sleep(30 * time.Second)
		b.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
		b.readAll(b.Host(1))
	})
}

func TestOthersReachBucketsForAClient(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		c, ctx := b.Cluster, b.TB.Context()
		b.must(b.policy("pinned", "placement=pinned:cold"))
		b.must(b.policy("both", "bucket=cold"))
		theirs := fill(c, 1, "pinned/theirs", 1, honeyant.ChunkSize+70_000)
		later := fill(c, 1, "pinned/later", 6, 70_000)
		client := sim.Files{Host: c.JoinClient()}
		same(c, 4, theirs)
		same(c, 2, fill(c, 4, "pinned/mine", 1, honeyant.ChunkSize+70_000))
		before := len(b.objects())
		b.must(client.Put(ctx, "both/f", make([]byte, 150_000)))
		if n := len(b.objects()) - before; n != 1 {
			t.Errorf("%d new objects after fsync", n)
		}
		var policy api.PolicyStatus
		b.must(client.Host.Command("policy.get", api.PathRequest{Path: "both", InVolume: true}, &policy))
		if policy.Bucket != "cold" {
			t.Errorf("%+v", policy)
		}

		link := api.LinkRequest{Path: "/b", InVolume: true, Location: b.s3.Client("other/").Location(), Credentials: buckettest.Credentials}
		b.must(c.Host(1).Command("volume.link", link, nil))
		_, err := client.Stat(ctx, "b")
		b.must(err)
		_, err = client.List(ctx, "b")
		wantKind(c, "a linked bucket", err, honeyant.NotPermitted)

		c.PowerOff(b.other().ID)
		same(c, 4, later)
		same(c, c.Leader().ID, fill(c, 4, "pinned/without one", 6, 70_000))

		b.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
		same(c, c.Leader().ID, fill(c, 4, "both/without the bucket", 2, 70_000))
	})
}
