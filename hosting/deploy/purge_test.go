package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

func (d *databases) Drop(_ context.Context, _ *spec.AppDatabase, isWanted func() error) error {
	callOnce(&d.whileServerIsAway)
	if err := isWanted(); err != nil {
		return err
	}
	d.events = append(d.events, "drop")
	return d.failure
}

// purge is a command that dies after so many calls.
func (r *rig) purge(life int) error {
	colony := r.Colony
	var calls atomic.Int64 // a pause is renewed beside the steps
	colony.Call = func(ctx context.Context, method string, params, result any) error {
		if calls.Add(1) > int64(life) {
			return errors.New("killed")
		}
		return r.answer(ctx, method, params, result)
	}
	colony.Changes = &controller.Client{Call: colony.Call, Mount: r.Mount, Warn: r.Say}
	heard, err := colony.Belongings(r.Context(), "shop")
	if err != nil {
		return err
	}
	a, err := colony.Open(r.Context(), "shop")
	if err != nil {
		return err
	}
	defer a.Close()
	return a.Purge(r.Context(), heard, &databases{rig: r})
}

func TestAPurgeCanBeRepeatedWhereverItIsCutOff(t *testing.T) {
	const whole = 1000
	for life, ended := 1, false; !ended; life++ {
		play(t, func(r *rig) {
			r.deployTwice(php)
			r.ok(spec.AddJob(r.Context(), r.registry(), spec.Job{JobID: spec.JobID{App: "shop", Name: "tick"}, Schedule: "@daily", Command: []string{"true"}}))
			r.snapshots = append(r.snapshots, snapshot.Snapshot{Name: "mine", Path: "/apps/shop/uploads"},
				snapshot.Snapshot{Name: "night", Path: "/"}, snapshot.Snapshot{Name: "app.shop-2.2", Path: "/apps/shop-2"})
			r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
			ended = r.purge(life) == nil
			r.ok(r.goOnRemoving(immortal, nil))
			if _, err := spec.LoadApp(r.Context(), r.store, "shop"); err == nil && !ended { // the colony has not got the order
				r.ok(r.purge(whole))
			}
			for _, prefix := range []string{"apps/", "releases/", "jobs/", "locks/", "data/"} {
				if left, err := r.store.List(r.Context(), prefix); len(left) > 0 || err != nil {
					t.Errorf("after %d calls, %s has %d keys: %v", life, prefix, len(left), err)
				}
			}
			files, _ := filepath.Glob(r.Mount + "/apps/*shop*")
			stored, _ := filepath.Glob(r.Mount + "/apps/.releases/*")
			if len(files)+len(stored) > 0 || len(r.snapshots) != 2 || r.snapshots[0].Name != "night" || len(r.events) == 0 {
				t.Errorf("after %d calls: %q, %q, %v, %q", life, files, stored, r.snapshots, r.events)
			}
			r.deploy("index.php=new", php)
			r.runs(1, "index.php=new")
		})
		ended = ended || os.Geteuid() != 0
	}
}

func TestAPurgeSparesWhatAnotherSiteServes(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
		site := spec.Site{Name: "pictures.example.org", Root: "/apps/shop/uploads"}
		text, _ := json.Marshal(site)
		r.ok(r.store.Put(r.Context(), site.Key(), text))
		if err := r.purge(1000); !strings.Contains(fmt.Sprint(err), "site rm pictures.example.org") {
			t.Error(err)
		}
		r.runs(0, "index.php=1")
	})
}

func TestAPurgeSparesADatabaseThatAnotherApplicationUses(t *testing.T) {
	play(t, func(r *rig) {
		first := php
		first.Database = "postgres"
		r.deploy("index.php=1", first)
		r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
		put := func(key string, value any) {
			text, _ := json.Marshal(value)
			r.ok(r.store.Put(r.Context(), key, text))
		}
		site := spec.Site{Name: "admin.example.org", PHP: "/apps/admin", Release: spec.Release{App: "admin", Number: 1}}
		put(site.Key(), site)
		put(spec.ReleaseKey("admin", 1), spec.ReleaseRecord{App: "admin", Number: 1, Env: map[string]string{"DB": "postgres://127.0.0.7/app_shop"}})
		if err := r.purge(1000); !strings.Contains(fmt.Sprint(err), "app rm admin") || slices.Contains(r.events, "drop") {
			t.Errorf("%v after %q", err, r.events)
		}
		r.ok(r.store.Put(r.Context(), site.Key(), nil))
		r.ok(r.purge(1000))
	})
}

func TestARemovedCopyDemandsNoName(t *testing.T) {
	const origin = "git@example.org:shop"
	known := []spec.App{{Name: "shop", Source: "/ci/shop", Origin: origin, Worked: 4}, {Name: "trial", Source: "/ci/shop", Origin: origin, Worked: 1}}
	live := map[string]spec.LiveApp{"shop": {Release: spec.Release{Number: 4}}}
	for _, dir := range []string{"/ci/shop", "/home/anna/shop"} {
		r := &source.Request{Source: dir, Checkout: source.Checkout{Git: source.Git{Origin: origin}}}
		if name, err := chooseName(r, known, live); name != "shop" {
			t.Errorf("%s: %q, %v", dir, name, err)
		}
	}
}
