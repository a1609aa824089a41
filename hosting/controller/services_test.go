package controller

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// A rehearsal, which the command advises, starts a service once for each machine.
func TestEachStartGetsTheWholeTrial(t *testing.T) {
	play(t, func(c *colony) {
		c.works(app("good"))
		r := app("idles")
		r.Trial = 11 * time.Minute
		c.works(r)
		c.works(Request{Restart: []string{"/app"}})
		c.settles("idles")
	})
}

func TestASlowHandOverTakesNothingBack(t *testing.T) {
	play(t, func(c *colony) {
		c.works(app("good"))
		c.works(app("new"))
		c.set("new: stops", true)
		time.Sleep(2 * ServiceTrial)
		c.set("new: stops", false)
		c.settles("new")
	})
}

func TestOneFailedFirstBuildEndsTheTrial(t *testing.T) {
	play(t, func(c *colony) { c.ends(app("does-not-build"), spec.Failed, "first build has failed") })
}

func TestACorrectionGetsTheTimeOfAFirstStart(t *testing.T) {
	play(t, func(c *colony) {
		c.ends(app("missing"), spec.Failed, "cannot run it")
		c.ends(app("exits"), spec.TakenBack, "keeps exiting")
		time.Sleep(Steady)
		c.works(app("idles"))
		c.settles("idles")
		c.ends(app("exits"), spec.TakenBack, "keeps exiting")
		c.ends(app("silent"), spec.TakenBack, "within 2")
	})
}

func TestTheOutageOfADatabaseTakesNothingBack(t *testing.T) {
	for want, recovery := range map[string]time.Duration{"new, ": 2 * time.Second, "good, ": time.Minute} {
		play(t, func(c *colony) {
			c.works(Request{Services: []spec.Service{{Path: "/db", Port: 6379, Recipe: "redis"}}})
			c.works(app("good"))
			c.works(app("new"))
			c.set("redis: silent", true)
			c.set("new: exits", true)
			time.Sleep(2 * ServiceTrial)
			c.set("redis: silent", false)
			time.Sleep(recovery)
			c.set("new: exits", false)
			c.settles(want)
		})
	}
}

func TestEachPartOfAServiceCounts(t *testing.T) {
	play(t, func(c *colony) {
		c.works(app("limps-at-first"))
		c.settles("limps-at-first")
		c.ends(app("limps"), spec.TakenBack, "worker crashes")
		began := time.Now()
		c.works(app("warms"))
		if took := time.Since(began); took < 10*time.Minute {
			t.Errorf("it works after %s, while a part still starts", took)
		}
	})
}
