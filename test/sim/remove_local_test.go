package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/sim"
)

func TestAMachineWithLocalDataIsNotCalledEmpty(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		record := []byte(`{"local":[{"machine":{"id":"n4"},"path":"/var/lib/wiki"}]}`)
		succeed(c, c.Leader().Command("registry.put", map[string]any{"key": "data/wiki", "value": record}, nil))
		warns := func(method string, request any, want bool) {
			var answer any
			succeed(c, c.Leader().Command(method, request, &answer))
			text := fmt.Sprint(answer)
			if strings.Contains(text, "/wiki") != want || strings.Contains(text, "may be removed") {
				t.Errorf("%s %v: %s", method, request, text)
			}
		}
		warns("node.try", api.NodeChange{Node: "n4", Remove: true}, true)
		warns("node.try", api.NodeChange{Node: "n4", Zone: "attic"}, false)
		warns("node.try", api.NodeChange{Node: "n3", Remove: true}, false)
		warns("node.show", api.Target{Node: "n4"}, true)
		succeed(c, c.Leader().Command("node.drain", api.DrainRequest{Node: "n4"}, nil))
		c.Eventually("it is drained", 10*time.Minute, func() bool {
			var p struct{ Done bool }
			return c.Leader().Command("node.drained", api.Target{Node: "n4"}, &p) == nil && p.Done
		})
		warns("node.drained", api.Target{Node: "n4"}, true)
	})
}
