package clustertest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/records/volumes"
	"github.com/honeyant/honeyant/internal/util/reliance"
)

func TestTheSurveyListsSyncLogs(t *testing.T) {
	clustertest.Run(t, clustertest.Options{}, func(c *clustertest.Cluster) {
		awaitSafe(c)
		files := clustertest.Files{Host: c.Host(2), Unsynced: true, Fsync: true}
		succeed(c, files.Create(c.TB.Context(), "log", []byte("a")))
		var s reliance.Survey
		c.Eventually("a log on two machines", time.Minute, func() bool { // the file is too small for a chunk
			succeed(c, files.Append(c.TB.Context(), "log", []byte("a")))
			succeed(c, c.Host(1).Command("node.survey", nil, &s))
			return len(s.Data) == 1 && len(s.Data[0].Safe) == 2
		})
	})
}

func TestALaptopThatGetsAStoreLeavesItsZone(t *testing.T) {
	clustertest.Run(t, clustertest.Options{Nodes: 4, Tune: withLaptop("n4")}, func(c *clustertest.Cluster) {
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
	clustertest.Run(t, clustertest.Options{Nodes: 1}, func(c *clustertest.Cluster) {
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
