package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/test/sim"
)

func TestTheSurveyListsSyncLogs(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitSafe(c)
		files := sim.Files{Host: c.Host(2), Unsynced: true, Fsync: true}
		succeed(c, files.Create(c.TB.Context(), "log", []byte("a")))
		var s placement.Reliance
		c.Eventually("a log on two machines", time.Minute, func() bool { // the file is too small for a chunk
			succeed(c, files.Append(c.TB.Context(), "log", []byte("a")))
			succeed(c, c.Host(1).Command("node.survey", nil, &s))
			return len(s.Data) == 1 && len(s.Data[0].Safe) == 2
		})
	})
}

func TestALaptopThatGetsAStoreLeavesItsZone(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: withLaptop("n4")}, func(c *sim.Cluster) {
		c.Stop(4)
		cfg, err := config.Load(c.Host(4).Dir())
		succeed(c, err)
		cfg.Zone, cfg.Stores = "", []config.Store{{Path: c.Host(4).Dir() + "/store", Capacity: 1 << 30}}
		succeed(c, config.Write(c.Host(4).Dir(), cfg))
		c.Start(4)
		c.Eventually("it to have no zone", time.Minute, func() bool {
			one, _ := c.Leader().Node().Map().Node(4)
			return one.ID == 4 && one.Zone == ""
		})
	})
}

func TestAVolumeKeepsItsClaim(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, func(c *sim.Cluster) {
		req := volumes.Request{Name: "pvc-1", Claim: volumes.Claim{Namespace: "shop", Name: "db", Installation: "u"}}
		succeed(c, c.Host(1).Command("volumes.create", volumes.Request{Name: req.Name}, nil))
		succeed(c, c.Host(1).Command("volumes.claim", req, nil))
		c.PowerOff(1)
		c.Start(1)
		var all []volumes.Volume
		succeed(c, c.Leader().Command("volumes.ls", nil, &all))
		if !slices.ContainsFunc(all, func(v volumes.Volume) bool { return v.Claim == req.Claim }) {
			c.TB.Errorf("the volumes are %+v", all)
		}
	})
}

func TestARefusedRemovalNamesTheTrash(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		awaitSafe(c)
		awaitTrash(c)
		setPolicy(c, "/", "copies=1", "placement=local")
		sim.Sleep(10 * time.Second) // until new files follow it
		files := sim.Files{Host: c.Host(4)}
		succeed(c, files.Create(c.TB.Context(), "deleted", []byte(strings.Repeat("data", 1<<16))))
		succeed(c, files.Remove(c.TB.Context(), "deleted"))
		c.Eventually("the file in the trash", 5*time.Minute, func() bool { // until then its machine keeps it
			var trash struct{ Files int }
			succeed(c, c.Leader().Command("trash.ls", nil, &trash))
			return trash.Files == 1
		})
		c.PowerOff(4)
		remove := func() error { return c.Leader().Command("node.remove", api.RemoveRequest{Node: "n4"}, nil) }
		c.Eventually("the advice", time.Minute, func() bool {
			err := remove()
			return err != nil && strings.Contains(err.Error(), "honeyant trash empty")
		})
		emptyTrash(c)
		c.Eventually("the removal", 2*time.Minute, func() bool { return remove() == nil })
	})
}
