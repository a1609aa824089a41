package changes

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/hosting"
)

func TestAReleaseWorksOnlyWithItsWorkers(t *testing.T) {
	play(t, func(c *colony) {
		withWorker := func(number int, s hosting.JobState) Request {
			r := hosting.ReleaseRecord{App: "shop", Number: number, Spec: hosting.AppSpec{Workers: map[string]string{"mail": "./mail"}}}
			_ = c.store.Put(c.Context(), hosting.ReleaseKey("shop", number), encode(r))
			_ = c.store.Put(c.Context(), r.Workers()[0].StateKey(), encode(s))
			return shop(number)
		}
		named := func(number int) hosting.Release { return shop(number).Sites[0].Release }
		c.works(shop(1))
		crashed := []hosting.JobRun{{Result: hosting.RunFailed, Why: hosting.Problem{Text: "It exited with code 3."}}}
		c.ends(withWorker(2, hosting.JobState{Release: named(2), Crashes: 3, Past: crashed}), hosting.TakenBack, "code 3")
		c.ends(withWorker(3, hosting.JobState{Obstacle: hosting.Problem{Text: "There is no php."}}), hosting.TakenBack, "no php")
		c.ends(withWorker(4, hosting.JobState{Release: named(2), Crashes: 9}), hosting.TakenBack, "mail does not run")
		c.works(withWorker(5, hosting.JobState{Release: named(5), Running: &hosting.JobRun{Machine: "a", Began: time.Now()}}))
	})
}
