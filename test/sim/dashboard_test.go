package sim_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/test/sim"
)

func TestDashboardLearnsAllThatTheColonyHas(t *testing.T) {
	withLink(t, 3, func(r linkRig) {
		c, ctx := r.Cluster, r.TB.Context()
		c.Stop(2)
		succeed(c, os.WriteFile(filepath.Join(c.Host(2).Dir(), "exports.json"), []byte(`[{"protocol":"smb","path":"/m/q0","name":"q0"}]`), 0o600))
		c.Start(2)
		awaitTrash(c)
		for i := range 23 {
			dir := fmt.Sprint("q", i)
			mustAll(c, r.files.Mkdir(ctx, dir), r.files.Create(ctx, dir+"/f", []byte("12345")),
				r.files.Host.Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: dir, InVolume: true}, Files: new(int64(100 - i))}, nil))
		}
		mustAll(c, r.files.Remove(ctx, "q0/f"))
		sim.Sleep(time.Minute)

		var got handlers.Contents
		var exports map[string][]api.ExportStatus
		r.costs(0, func() {
			mustAll(c, c.Host(3).Command("colony.contents", nil, &got), c.Host(3).Command("colony.exports", nil, &exports))
		})
		if len(got.Quotas) != 20 || got.MoreQuotas != 3 || got.Quotas[0].Path != "/q22" || got.Quotas[0].LimitFiles != 78 || got.Quotas[0].UsedFiles == 0 {
			t.Errorf("%+v and %d more", got.Quotas, got.MoreQuotas)
		}
		if got.Trash == nil || got.Trash.Files != 1 || got.Trash.Bytes < 5 {
			t.Errorf("trash: %+v", got.Trash)
		}
		if len(got.Links) != 1 || got.Links[0].Path != "/b" || got.Links[0].URL != r.req.Location.String() {
			t.Errorf("links: %+v", got.Links)
		}
		if len(exports) != 3 || len(exports["n1"]) != 0 || len(exports["n2"]) != 1 || exports["n2"][0].Path != "/m/q0" {
			t.Errorf("exports: %+v", exports)
		}
	})
}

func TestDashboardLearnsTheVolumes(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		h := c.Host(2)
		for i := range 14 {
			mustAll(c, h.Command("volumes.create", volumes.Request{Name: fmt.Sprintf("v%02d", i), Options: volumes.Options{Size: int64(i) << 20, Shared: i == 1}}, nil))
		}
		files := sim.Files{Host: h}
		mustAll(c, files.Mkdir(c.TB.Context(), "volumes/plain"), files.Create(c.TB.Context(), "volumes/v13/f", make([]byte, 8192)),
			h.Command("owner.take", api.OwnerRequest{Path: "/volumes/v13", InVolume: true, Holder: "docker"}, nil))
		sim.Sleep(5 * time.Second)
		var got handlers.VolumeList
		if mustAll(c, c.Host(3).Command("colony.volumes", nil, &got)); len(got.Shown) != 12 || got.More != 2 {
			t.Fatalf("%+v", got)
		}
		if v := got.Shown[0]; v.Name != "v13" || v.Owner == "" || v.Holder != "docker" || v.SizeBytes != 13<<20 || v.UsedBytes < 8192 ||
			got.Shown[1] != (handlers.VolumeStatus{Name: "v00"}) || !got.Shown[2].Shared {
			t.Errorf("%+v", got)
		}
	})
}

func TestDashboardRecallsNoLease(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		holder := c.Host(2)
		files := sim.Files{Host: holder, Unsynced: true}
		mustAll(c, files.Mkdir(c.TB.Context(), "d"),
			holder.Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "d", InVolume: true}, Files: new(int64(1000))}, nil))
		sim.Sleep(5 * time.Second)
		before := holder.Volume().Stats().Journal.Recalls
		for i, h := range c.Hosts() {
			for k, method := range webui.Methods() {
				mustAll(c, files.Create(c.TB.Context(), fmt.Sprint("d/f", i, k), []byte("x")), h.Command(method, nil, nil))
			}
		}
		var s api.WhyReport
		mustAll(c, c.Host(3).Command("file.why", api.PathRequest{Path: "d"}, &s))
		if recalls := holder.Volume().Stats().Journal.Recalls - before; recalls != 0 || len(s.Leases) != 1 || !s.Leases[0].Exclusive {
			t.Errorf("%d recalls; leases: %+v", recalls, s.Leases)
		}
	})
}

// The worst moment is right after the cut, while the node still waits for its leader.
func TestDashboardDoesNotHangWithoutAQuorum(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		alone := c.Host(c.Leader().ID%3 + 1)
		c.World.Isolate(alone.ID)
		defer c.Heal()
		for round := range 2 {
			for _, method := range webui.Methods() {
				local := method == "status" || method == "days" || method == "colony.exports" || method == "colony.trips"
				if round == 0 && !local { // the page asks these only while the status names a leader
					continue
				}
				began := time.Now()
				err := alone.Command(method, nil, nil)
				if took := time.Since(began); took >= webui.Deadline || local != (err == nil) {
					t.Errorf("%s: after %v: %v", method, took, err)
				}
			}
			sim.Sleep(time.Minute)
		}
	})
}

func TestDashboardLearnsTheRoundTrips(t *testing.T) {
	sim.Run(t, behindNAT(3, 2, 3), func(c *sim.Cluster) {
		awaitPaths(c, onePathEach)
		c.SetRoundTrip(1, 3, 40*time.Millisecond)
		var trips map[string]map[string]float64
		succeed(c, c.Host(2).Command("colony.trips", nil, &trips))
		far := func(seconds float64) bool { return seconds >= 0.04 && seconds < 0.05 }
		if !far(trips["n1"]["n3"]) || !far(trips["n2"]["n3"]) || len(trips["n2"]) != 2 || trips["n2"]["n1"] > 0.01 || len(trips) != 2 {
			t.Errorf("%v", trips)
		}
	})
}
