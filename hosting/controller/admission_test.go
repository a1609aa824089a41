package controller

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func unvisited(r Request) Request {
	r.Unvisited = true
	return r
}

// admits asks as a gate does, and checks that the journal says the same.
func (c *colony) admits(number int, want bool) {
	c.Helper()
	r := shop(number).Sites[0].Release
	var admitted bool
	err := patiently(c.Context(), c.client().Call, "change.admit", r, &admitted)
	marked, unread := spec.IsUnvisited(c.Context(), c.store, r)
	if err != nil || unread != nil || admitted != want || marked == want {
		c.Fatalf("release %d: admitted %v, unvisited %v: %v, %v", number, admitted, marked, err, unread)
	}
}

func TestVisitorsReachOnlyAReleaseThatHasWorked(t *testing.T) {
	play(t, func(c *colony) {
		c.works(unvisited(shop(1)))
		c.admits(1, true)

		c.set("2 errs", true)
		c.abandon(unvisited(shop(2)))
		c.admits(2, false)
		time.Sleep(5 * time.Second)
		c.locked(c.elect)
		c.admits(2, false)
		c.settles("shop.test --root /apps/shop/1")
		c.set("2 errs", false)
		c.admits(2, false) // a gate that is late
		c.admits(1, true)

		c.set("3 hangs", true)
		c.abandon(unvisited(shop(3)))
		time.Sleep(2 * time.Second)
		c.admits(3, true)
		c.settles("shop.test --root /apps/shop/1")
	})
}

func TestAReleaseThatIsKeptInAnyCaseGetsItsVisitors(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shop(1))
		c.set("2 errs", true)
		c.abandon(unvisited(shop(2)))
		again := shop(2)
		again.Keep = true
		c.abandon(again)
		c.admits(2, true)

		c.set("3 errs", true)
		kept := unvisited(shop(3))
		kept.Keep = true
		c.abandon(kept)
		c.admits(3, true)
	})
}

func TestAGoodPageAdmitsNobodyWhileTheServiceFails(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopService(1, "one"))
		r := unvisited(shopService(2, "silent"))
		r.Sites = shop(2).Sites
		c.abandon(r)
		time.Sleep(5 * time.Second)
		c.admits(2, false)
	})
}

func TestVisitorsWaitOnlyBrieflyForAPartOfTheService(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopService(1, "one"))
		c.takes(faultHold, faultHold+8*time.Second, func() { c.ends(unvisited(shopService(2, "limps")), spec.TakenBack, "worker crashes") })
		c.admits(2, false)
		c.abandon(unvisited(shopService(3, "warms")))
		time.Sleep(2 * time.Second)
		c.admits(3, false)
		time.Sleep(warmingHold)
		c.admits(3, true)
	})
}

func TestAnAdmissionOutlastsItsLeader(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shop(1))
		c.abandon(unvisited(shop(2)))
		c.locked(func() { c.diesAt = c.writes + 1 })
		time.Sleep(1100 * time.Millisecond)
		c.admits(2, true)
		c.set("2 errs", true)
		c.settles("shop.test --root /apps/shop/1")
		marked, err := spec.IsUnvisited(c.Context(), c.store, shop(2).Sites[0].Release)
		if marked || err != nil {
			c.Errorf("a release that has had visitors counts as unvisited: %v", err)
		}
	})
}

func TestANeighboursFaultTakesNoReleaseBack(t *testing.T) {
	play(t, func(c *colony) {
		c.works(service("/db", 3306, "db"))
		c.works(sites(spec.Site{Name: "blog.test", PHP: "/blog"}))
		c.works(shopService(1, "one"))
		time.Sleep(2 * Watch)
		c.works(shopService(2, "two"))
		c.set("blog.test fails", true)
		c.settles("two, db, blog.test --php /blog, shop.test --follow /apps/shop:80")
	})
}
