package sim_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/test/sim"
)

func TestOneUseFillsAVolume(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		t, ctx := c.TB, c.TB.Context()
		one, two := volumesOf(c.Host(1)), volumesOf(c.Host(2))
		fill := func(client *volumes.Client, name, use string, want bool, kind error) {
			t.Helper()
			if empty, err := client.Fill(ctx, name, use); empty != want || !errors.Is(err, kind) {
				t.Fatalf("%s by %s: %t, %v", name, use, empty, err)
			}
		}
		for _, name := range []string{"ends", "dies"} {
			if _, err := one.Create(ctx, name, volumes.Options{Shared: true}); err != nil {
				t.Fatal(err)
			}
			fill(two, name, "first", true, nil)
			fill(one, name, "second", false, honeyant.Unavailable)
			if err := (sim.Files{Host: c.Host(2)}).Put(ctx, "/volumes/"+name+"/1", []byte("x")); err != nil {
				t.Fatal(err)
			}
			fill(two, name, "first", false, nil)
			fill(one, name, "second", false, honeyant.Unavailable)
		}
		if err := two.Filled(ctx, "ends", "first"); err != nil {
			t.Fatal(err)
		}
		fill(one, "ends", "second", false, nil)
		c.Kill(2)
		c.Eventually("the end of a dead machine's copy", 30*time.Second, func() bool { _, err := one.Fill(ctx, "dies", "second"); return err == nil })
	})
}

func TestMarkingADirectoryAsAVolume(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		t, ctx, h := c.TB, c.TB.Context(), c.Host(1)
		files, size, at := sim.Files{Host: h}, int64(1<<20), api.PathRequest{Path: "/volumes/data", InVolume: true}
		if err := errors.Join(files.Mkdir(ctx, "/volumes"), files.Mkdir(ctx, at.Path), files.Put(ctx, "/volumes/file", nil),
			h.Command("quota.set", api.QuotaRequest{PathRequest: at, Bytes: &size}, nil),
			h.Command("policy.set", handlers.PolicyRequest{Path: at.Path, InVolume: true, Set: []string{"copies=3"}}, nil)); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			name   string
			shared bool
			want   error
		}{{"data", true, nil}, {"data", true, nil}, {"data", false, honeyant.Exist}, {"file", false, honeyant.NotExist}, {"none", false, honeyant.NotExist}, {"..", false, honeyant.Invalid}} {
			if err := h.Command("volumes.mark", volumes.Request{Name: step.name, Options: volumes.Options{Shared: step.shared}}, nil); !errors.Is(err, step.want) {
				t.Errorf("%+v: %v", step, err)
			}
		}
		if _, err := volumesOf(c.Host(2)).Create(ctx, "data", volumes.Options{Size: size, Copies: 3, Shared: true}); err != nil {
			t.Errorf("its old options: %v", err)
		}
	})
}

func TestAVolumeKeepsItsDoubtsWhileTheyApply(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		t, ctx, client := c.TB, c.TB.Context(), volumesOf(c.Host(1))
		o, err := volumes.ParseOptions(map[string]string{"size": "1,500G", "copies": "5"})
		for range 2 {
			if err == nil {
				_, err = client.Create(ctx, "data", o)
			}
		}
		if v, _ := volumesOf(c.Host(2)).Get(ctx, "data"); err != nil || !strings.Contains(v.Warning, "read as 1500G") || !strings.Contains(v.Warning, "get only 3") {
			t.Errorf("%+v, %v", v, err)
		}
		if err := c.Host(1).Command("policy.set", handlers.PolicyRequest{Path: "/volumes/data", InVolume: true, Set: []string{"copies=3"}}, nil); err != nil {
			t.Fatal(err)
		}
		if v, err := client.Resize(ctx, "data", 3<<29); err != nil || v.Warning != "" {
			t.Errorf("after the corrections: %+v, %v", v, err)
		}
	})
}
