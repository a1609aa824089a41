package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/test/sim"
)

// volumesDaemon is a simulated machine as the client of the volumes calls it.
type volumesDaemon struct{ n *daemon.Node }

func (d volumesDaemon) Call(ctx context.Context, method string, params, result any) error {
	return d.n.Command(ctx, method, params, result)
}

func volumesOf(h *sim.Host) *volumes.Client {
	return volumes.New("/srv/colony", volumesDaemon{h.Node()})
}

func TestNamedVolumes(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		t, ctx := c.TB, c.TB.Context()
		ok := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		one, two, files := volumesOf(c.Host(1)), volumesOf(c.Host(2)), sim.Files{Host: c.Host(2)}
		if all, err := one.List(ctx); err != nil || len(all) != 0 {
			t.Fatalf("at first: %v, %v", all, err)
		}
		options := volumes.Options{Size: 1 << 20, Copies: 3}
		var together sync.WaitGroup
		for _, h := range c.Hosts() { // as Swarm does for a global service
			together.Go(func() {
				if v, err := volumesOf(h).Create(ctx, "data", options); err != nil || v.Options != options || v.Path != "/srv/colony/volumes/data" {
					t.Errorf("create: %+v, %v", v, err)
				}
			})
		}
		together.Wait()
		if names, err := files.List(ctx, "/volumes"); err != nil || len(names) != 1 {
			t.Fatalf("three creations left %q, %v", names, err)
		}
		if _, err := two.Create(ctx, "data", volumes.Options{Shared: true}); !errors.Is(err, honeyant.Exist) || !strings.Contains(err.Error(), "size=1MiB copies=3") {
			t.Errorf("other options: %v", err)
		}
		var policy api.PolicyStatus
		ok(c.Host(3).Command("policy.get", api.PathRequest{Path: "/volumes/data", InVolume: true}, &policy))
		if policy.Copies != 3 {
			t.Errorf("policy: %+v", policy)
		}
		if err := files.Put(ctx, "/volumes/data/file", make([]byte, 2<<20)); !errors.Is(err, honeyant.Quota) {
			t.Errorf("more than the size: %v", err)
		}
		if v, err := one.Resize(ctx, "data", 8<<20); err != nil || v.Size != 8<<20 {
			t.Fatalf("resize: %+v, %v", v, err)
		}
		c.Eventually("room after the resize", time.Minute, func() bool { return files.Put(ctx, "/volumes/data/file", make([]byte, 2<<20)) == nil })
		c.Eventually("the usage", time.Minute, func() bool { v, _ := one.Get(ctx, "data"); return v.UsedBytes == 2<<20 })

		ok(files.Mkdir(ctx, "/volumes/mine"))
		if _, err := one.Create(ctx, "mine", volumes.Options{}); !errors.Is(err, honeyant.Exist) {
			t.Errorf("create over a directory: %v", err)
		}
		if err := one.Remove(ctx, "mine"); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("removing a directory that is no volume: %v", err)
		}
		if err := one.Remove(ctx, "../volumes"); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("removing a path: %v", err)
		}
		if all, err := two.List(ctx); err != nil || len(all) != 1 || all[0].Name != "data" {
			t.Errorf("list: %v, %v", all, err)
		}
		tree := api.OwnerRequest{Path: "/volumes/data", InVolume: true, Holder: "docker"}
		ok(c.Host(2).Command("owner.take", tree, nil))
		for _, client := range []*volumes.Client{one, two} {
			if err := client.Remove(ctx, "data"); !api.Owned(err) || !strings.Contains(err.Error(), "in use on") {
				t.Errorf("removing a volume in use: %v", err)
			}
		}
		ok(c.Host(2).Command("owner.release", tree, nil))
		ok(one.Remove(ctx, "data"))
		if _, err := two.Get(ctx, "data"); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("after the removal: %v", err)
		}
	})
}

// A machine loses power at ever later moments of a creation and of a removal.
func TestNamedVolumesAreWholeAfterACrash(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		t, ctx := c.TB, c.TB.Context()
		steady := c.Leader()
		victim := steady.ID%3 + 1
		c.SetRoundTrip(steady.ID, victim, 4*time.Millisecond)
		client, files, options := volumesOf(steady), sim.Files{Host: steady}, volumes.Options{Size: 1 << 20, Copies: 3}
		crash := func(after time.Duration, during func(context.Context, *volumes.Client)) {
			call, cancel := context.WithCancel(ctx)
			var running sync.WaitGroup
			c.Host(victim).Volume()
			dying := volumesOf(c.Host(victim))
			running.Go(func() { during(call, dying) })
			sim.Sleep(after)
			c.PowerOff(victim)
			cancel()
			running.Wait()
			c.Start(victim)
			c.Settle()
		}
		const count = 6
		for i := range 5 {
			name, after := fmt.Sprint("v", i), 10*time.Millisecond<<i
			crash(after, func(ctx context.Context, dying *volumes.Client) { _, _ = dying.Create(ctx, name, options) })
			if _, err := client.Create(ctx, name, options); err != nil { // it compares the options of one that exists
				t.Fatalf("created for %v: %v", after, err)
			}
			for n := range count {
				if err := files.Put(ctx, fmt.Sprint("/volumes/", name, "/", n), []byte("row")); err != nil {
					t.Fatal(err)
				}
			}
			after = time.Duration(i+2) * 35 * time.Millisecond // it first asks the machines
			crash(after, func(ctx context.Context, dying *volumes.Client) { _ = dying.Remove(ctx, name) })
			v, err := client.Get(ctx, name)
			left, _ := files.List(ctx, "/volumes/"+name)
			t.Logf("removed for %v: %d files are left, removing: %v, %v", after, len(left), v.Removing, err)
			if errors.Is(err, honeyant.NotExist) {
				continue
			}
			if err != nil || len(left) < count && !v.Removing {
				t.Fatal("a part of a volume passes for a volume")
			}
			if err := volumesOf(c.Host(victim)).Remove(ctx, name); err != nil {
				t.Fatalf("finishing the removal: %v", err)
			}
		}
	})
}
