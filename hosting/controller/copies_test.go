package controller

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

func shopCopies(number int, command string) Request {
	r := unvisited(shopService(number, command))
	r.Sites[0].Release.Copies, r.Services[0].Release.Copies = 2, 2
	return r
}

// playCopies gives a service in copies one that does what playService has made of it.
func playCopies(def spec.Service, s *api.ServiceStatus) {
	one := spec.Copy{Machine: "a", Release: def.Release, State: spec.CopyStarting}
	switch {
	case !def.Release.InCopies() || s.Path == "":
		return
	case len(s.Problems) > 0:
		one.State, one.Exits, one.Failure = spec.CopyFailing, s.Problems[0].Count, "it exited with code 3"
	case s.State == failover.Running && def.Command[0] == "works":
		one.State = spec.CopyReady
	}
	s.Copies = &spec.Copies{Live: def.Release, All: []spec.Copy{one}}
}

func (c *colony) isBeside(number, want int) {
	c.Helper()
	for _, e := range c.list(spec.ChangePrefix) {
		if change := decode[spec.Change](e.Value); change.Release == number && change.Beside.Number == want {
			return
		}
	}
	c.Fatalf("release %d has not started beside release %d", number, want)
}

func TestAReleaseInCopiesIsJudgedByItsOwnCopies(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopCopies(1, "works"))
		c.isBeside(1, 0)
		c.ends(shopCopies(2, "exits"), spec.TakenBack, "Its copy on a has ended 3 times in a row: it exited with code 3.")
		c.set("3 is large", true) // no probe passes
		c.ends(shopCopies(3, "silent"), spec.TakenBack, "does not answer at the port in $PORT")
		c.ends(shopCopies(4, "missing"), spec.TakenBack, "a and b cannot run it: it is missing")
		c.abandon(shopCopies(5, "silent"))
		c.works(shopCopies(6, "works"))
		c.isBeside(6, 1)
		c.settles("works, shop.test --follow /apps/shop:80")
	})
}

func TestVisitorsStayWithTheOldCopiesWhileAnyGatewayFindsAFault(t *testing.T) {
	for _, fault := range []string{"2 hangs", "2 errs on b"} {
		play(t, func(c *colony) {
			c.works(shopCopies(1, "works"))
			c.set(fault, true)
			r := shopCopies(2, "works")
			c.abandon(r)
			time.Sleep(5 * time.Second)
			var admitted bool
			err := patiently(c.Context(), c.client().Call, "change.admit", r.Sites[0].Release, &admitted)
			time.Sleep(time.Hour)
			unvisited, _ := spec.IsUnvisited(c.Context(), c.store, r.Sites[0].Release)
			live := decode[spec.Service](c.entry("services/apps/shop").Value).Release.Number
			if err != nil || admitted || !unvisited || live != 1 {
				c.Errorf("%s: admitted %v, unvisited %v, release %d is live: %v", fault, admitted, unvisited, live, err)
			}
		})
	}
}

func TestANewLeaderWaitsForCopiesThatItHasNotHeard(t *testing.T) {
	play(t, func(c *colony) {
		r := shopCopies(1, "works")
		r.Services[0].Timeout = failover.DefaultTimeout
		c.works(r)
		c.locked(c.elect)
		c.takes(failover.DefaultTimeout, 2*failover.DefaultTimeout, func() {
			if err := c.client().Paused(c.Context(), []string{"/apps/shop"}, func() error { return nil }); err != nil {
				c.Error(err)
			}
		})
	})
}

func TestAFirstReleaseThatHasFailedServesBesideNoOther(t *testing.T) {
	play(t, func(c *colony) {
		c.ends(shopCopies(1, "exits"), spec.TakenBack, "must listen at $PORT")
		c.works(shopCopies(2, "works"))
		c.isBeside(2, 0)
	})
}
