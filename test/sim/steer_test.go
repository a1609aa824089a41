package sim_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/test/sim"
)

func TestPauseAndPaceOutliveTheLeader(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		job := func(name string) api.WorkerStatus {
			sim.Sleep(time.Second)
			var all []api.WorkerStatus
			succeed(c, c.Leader().Command("worker.ls", nil, &all))
			return all[slices.IndexFunc(all, func(w api.WorkerStatus) bool { return w.Name == name })]
		}
		check := func(paused bool, pace float64) {
			t.Helper()
			for range 2 {
				for _, name := range []string{"balance", "trash"} {
					var s api.Status
					w := job(name)
					succeed(c, c.Leader().Command("status", nil, &s))
					shown := slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Key == "paused/"+name })
					if (w.State == "paused") != paused || shown != paused {
						t.Errorf("%+v, but status has %+v", w, s.Findings)
					}
				}
				if w := job("repack"); w.PacePercent != pace {
					t.Errorf("%+v, want the pace %g", w, pace)
				}
				old := c.Leader().ID
				c.PowerOff(old)
				c.Leader()
				c.Start(old)
				c.Settle()
			}
		}
		steer := func(verb string, req handlers.WorkerRequest) {
			succeed(c, c.Leader().Command("worker."+verb, req, nil))
		}
		usual := job("repack").PacePercent
		steer("pause", handlers.WorkerRequest{Name: "balance"})
		steer("pause", handlers.WorkerRequest{Name: "trash"})
		steer("pace", handlers.WorkerRequest{Name: "repack", Percent: 7})
		check(true, 7)
		steer("resume", handlers.WorkerRequest{Name: "balance"})
		steer("resume", handlers.WorkerRequest{Name: "trash"})
		steer("pace", handlers.WorkerRequest{Name: "repack", Auto: true})
		check(false, usual)
		if err := c.Leader().Command("worker.pause", handlers.WorkerRequest{Name: "typo"}, nil); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("an unknown job: %v", err)
		}
	})
}
