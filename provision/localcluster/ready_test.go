package localcluster_test

import (
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func TestEachLackDelaysATest(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*api.Status)
		whole, spare bool
	}{
		"nothing":         {func(*api.Status) {}, true, true},
		"an older leader": {func(s *api.Status) { s.Doubt = []string{"older"} }, true, true},
		"one relay":       {func(s *api.Status) { s.CanLose = 0 }, true, false},
		"no leader":       {func(s *api.Status) { s.Leader = "" }, false, false},
		"a silent one":    {func(s *api.Status) { s.Nodes[1].LastHeartbeatOK = false }, false, false},
		"one is down":     {func(s *api.Status) { s.Nodes[1].State = "down" }, false, false},
		"two voters":      {func(s *api.Status) { s.Nodes[2].Voter = false }, false, false},
		"no count":        {func(s *api.Status) { s.CanLose, s.Doubt = 0, []string{"counting"} }, false, false},
		"a missing copy":  {func(s *api.Status) { s.Chunks.UnderReplicated = 1 }, false, false},
		"a lost chunk":    {func(s *api.Status) { s.Chunks.Lost = 1 }, false, false},
	} {
		voter := api.NodeStatus{State: "up", LastHeartbeatOK: true, Voter: true}
		s := &api.Status{Leader: "n1", CanLose: 1, Nodes: []api.NodeStatus{voter, voter, voter}}
		c.change(s)
		if err := localcluster.IsWhole(s, 3); (err == nil) != c.whole {
			t.Errorf("%s: Whole says %v", name, err)
		}
		if err := localcluster.HasSpare(s, 3); (err == nil) != c.spare {
			t.Errorf("%s: Spare says %v", name, err)
		}
	}
}
