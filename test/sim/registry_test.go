package sim_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

func registryOn(c *sim.Cluster, id honeyant.NodeID) registry.Client {
	return registry.Client{Call: func(_ context.Context, method string, params, result any) error {
		return c.Host(id).Command(method, params, result)
	}}
}

func TestTheRegistryOutlivesItsLeader(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		ctx, r := c.TB.Context(), registryOn(c, 2)
		largest := bytes.Repeat([]byte{0xff}, registry.MaxValue)
		const count = 30 // more than a page
		for i := range count {
			succeed(c, r.Put(ctx, fmt.Sprintf("%su%02d", registry.Users, i), largest))
		}
		succeed(c, r.Swap(ctx, registry.Sites+"a", 0, []byte("one")))
		if err := r.Swap(ctx, registry.Sites+"a", 0, []byte("two")); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("a second creation: %v", err)
		}
		if err := r.Put(ctx, registry.Sites+"b", append(largest, 1)); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("a value beyond the limit: %v", err)
		}

		c.PowerOff(1)
		var users []registry.Entry
		c.Eventually("a list", time.Minute, func() bool {
			var err error
			users, err = r.List(ctx, registry.Users)
			return err == nil
		})
		if len(users) != count || !bytes.Equal(users[count-1].Value, largest) {
			t.Errorf("%d users of %d are left", len(users), count)
		}
		site, err := registryOn(c, 3).Get(ctx, registry.Sites+"a")
		if err != nil || string(site.Value) != "one" {
			t.Fatalf("the site is %q: %v", site.Value, err)
		}
		succeed(c, r.Swap(ctx, site.Key, site.Version, nil))
		if sites, err := r.List(ctx, registry.Sites); err != nil || len(sites) > 0 {
			t.Errorf("after its removal: %v, %v", sites, err)
		}
	})
}

func TestAWatchHearsOfAChangeAtOnce(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		ctx, watching := c.TB.Context(), registryOn(c, 3)
		seen, err := watching.Watch(ctx, registry.Sites, 0)
		succeed(c, err)
		heard := make(chan time.Time, 1)
		go func() {
			if stamp, err := watching.Watch(ctx, registry.Sites, seen); err != nil || stamp == seen {
				t.Errorf("the stamp is still %d: %v", stamp, err)
			}
			heard <- time.Now()
		}()
		succeed(c, registryOn(c, 2).Put(ctx, registry.Users+"anna", []byte("x")))
		time.Sleep(time.Second)
		changed := time.Now()
		succeed(c, registryOn(c, 2).Put(ctx, registry.Sites+"a", []byte("x")))
		if after := (<-heard).Sub(changed); after < 0 || after > time.Second {
			t.Errorf("it heard after %v", after)
		}
	})
}

func TestAClientGetsNothingOfTheRegistry(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		c.JoinClient()
		ctx, client := c.TB.Context(), registryOn(c, 2)
		key := registry.Users + "anna"
		succeed(c, registryOn(c, 1).Put(ctx, key, []byte("secret")))
		_, get := client.Get(ctx, key)
		_, list := client.List(ctx, "")
		_, watch := client.Watch(ctx, registry.Users, 0)
		for _, err := range []error{get, list, watch, client.Put(ctx, key, nil)} {
			if !errors.Is(err, honeyant.NotPermitted) {
				t.Errorf("a client's call: %v", err)
			}
		}
		b := newBareClient(c)
		defer b.session.Close(ctx)
		name := registry.SettingPrefix + key
		b.fails(b.admin, honeyant.NotPermitted, &meta.GetSetting{Name: name}, &meta.PutSetting{Name: name})
	})
}

func TestTheConsentOfADeadMachineIsKnown(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		allowed := spec.AllowedRoles{Services: true}
		c.Stop(3)
		succeed(c, allowed.Save(c.Host(3).Dir()))
		c.Start(3)
		shows := func(heard bool) func() bool {
			return func() bool {
				var all []spec.Machine
				if c.Host(2).Command("hosting.machines", nil, &all) != nil || len(all) != 3 {
					return false
				}
				return all[2].Heard == heard && all[2].Report.Allowed == allowed && all[1].Report.Allowed == spec.AllowedRoles{}
			}
		}
		c.Eventually("its report", time.Minute, shows(true))
		c.Eventually("its entry", time.Minute, func() bool {
			e, _ := registryOn(c, 1).Get(c.TB.Context(), registry.Machines+"n3")
			return e.Version != 0
		})
		c.PowerOff(3)
		c.Eventually("what it had stored", time.Minute, shows(false))

		// A replacement must not inherit what was withdrawn while the daemon was off.
		succeed(c, spec.AllowedRoles{}.Save(c.Host(3).Dir()))
		c.Start(3)
		c.Eventually("the end of its entry", time.Minute, func() bool {
			e, err := registryOn(c, 1).Get(c.TB.Context(), registry.Machines+"n3")
			return err == nil && e.Version == 0
		})
	})
}

func TestTheRegistryComesBackFromABucket(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		ctx := b.TB.Context()
		keys := []string{registry.Sites + "a", registry.Users + "anna", spec.DNSProviderKey}
		for _, key := range keys {
			b.must(registryOn(b.Cluster, 1).Put(ctx, key, []byte(key)))
		}
		b.backUp(b.Leader())
		source := b.source()
		b.Kill(1)
		for _, trial := range []bool{true, false} {
			source.Trial = trial
			h, report := b.RebuildWithReport(source)
			for _, key := range keys {
				var e registry.Entry
				b.await("an answer", func() bool { return h.Command("registry.get", registry.Query{Key: key}, &e) == nil })
				// With that key, a trial would send the real colony's visitors to itself.
				if wanted := !trial || key != spec.DNSProviderKey; (string(e.Value) == key) != wanted {
					t.Errorf("trial: %v; %s is %q", trial, key, e.Value)
				}
			}
			if steps := fmt.Sprint(report.Again); !strings.Contains(steps, "node allow sites") || !strings.Contains(steps, "user ls") {
				t.Errorf("trial: %v; the steps are %s", trial, steps)
			}
			if trial {
				b.Stop(2)
			}
		}
	})
}

func TestTheRegistryComesBackFromAMachinesOwnBackup(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		ctx, r, key := c.TB.Context(), registryOn(c, 1), registry.Users+"anna"
		succeed(c, r.Put(ctx, key, []byte("secret")))
		succeed(c, c.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		c.Stop(1)
		c.Host(1).LoseMetadata()
		_, err := c.Host(1).Restore()
		succeed(c, err)
		c.Start(1)
		c.Eventually("the user", time.Minute, func() bool {
			e, _ := r.Get(ctx, key)
			return string(e.Value) == "secret"
		})
	})
}
