package controller

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAReleaseWorksOnlyWithItsWorkers(t *testing.T) {
	play(t, func(c *colony) {
		withWorker := func(number int, s spec.JobState) Request {
			r := spec.ReleaseRecord{App: "shop", Number: number, Spec: spec.AppSpec{Workers: map[string]string{"mail": "./mail"}}}
			_ = c.store.Put(c.Context(), spec.ReleaseKey("shop", number), encode(r))
			_ = c.store.Put(c.Context(), r.Workers()[0].StateKey(), encode(s))
			return shop(number)
		}
		named := func(number int) spec.Release { return shop(number).Sites[0].Release }
		c.works(shop(1))
		crashed := []spec.JobRun{{Result: spec.RunFailed, Why: spec.Problem{Text: "It exited with code 3."}}}
		c.ends(withWorker(2, spec.JobState{Release: named(2), Crashes: 3, Past: crashed}), spec.TakenBack, "code 3")
		c.ends(withWorker(3, spec.JobState{Obstacle: spec.Problem{Text: "There is no php."}}), spec.TakenBack, "no php")
		c.ends(withWorker(4, spec.JobState{Release: named(2), Crashes: 9}), spec.TakenBack, "mail does not run")
		c.works(withWorker(5, spec.JobState{Release: named(5), Running: &spec.JobRun{Machine: "a", Began: time.Now()}}))
	})
}
