package controller

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

var shopPause = Request{Pause: []string{"/apps/shop"}, Hold: []string{"shop.test"}}

// runsRelease checks that the service and the site name a release, which is not paused.
func (c *colony) runsRelease(number int) {
	c.Helper()
	service := decode[spec.Service](c.entry("services/apps/shop").Value)
	site := decode[spec.Site](c.entry("sites/shop.test").Value)
	if want := shop(number).Sites[0].Release; service.Release != want || site.Release != want {
		c.Fatalf("want release %d: %+v, %+v", number, service.Release, site.Release)
	}
}

func TestOnlyItsOwnCommandsChangeAnApplication(t *testing.T) {
	play(t, func(c *colony) {
		c.works(sites(spec.Site{Name: "shop.test", Root: "/www"}))
		c.refuses(shop(1), "first run: honeyant site rm shop.test")
	})
	play(t, func(c *colony) {
		c.works(shopService(1, "good"))
		c.refuses(sites(spec.Site{Name: "shop.test", Root: "/www"}), "belongs to the application shop")
		c.refuses(service("/apps/shop", 80, "other"), "belongs to the application shop")
		c.runsRelease(1)
	})
}

func TestAChangeEndsAPauseWhereverTheLeaderDies(t *testing.T) {
	for diesAfter := range 14 {
		play(t, func(c *colony) {
			c.works(shopService(1, "good"))
			time.Sleep(2 * Watch)
			c.locked(func() { c.diesAt = c.writes + diesAfter })
			pause := shopPause
			pause.ID = "pause"
			if err := c.client().Pause(c.Context(), pause); err != nil {
				c.Fatal(err)
			}
			if site := decode[spec.Site](c.entry("sites/shop.test").Value); !site.Release.Paused || c.entry("services/apps/shop").Version != 0 {
				c.Errorf("it is not stopped: %+v", site)
			}
			earlier := shopService(2, "earlier")
			c.refuses(earlier, "a restore has stopped")
			earlier.Ends, earlier.Keep = pause.ID, true
			c.works(earlier)
			if err := c.client().EndPause(c.Context(), pause.ID); err != nil {
				c.Fatal(err)
			}
			time.Sleep(time.Hour)
			c.runsRelease(2)
		})
	}
}

func TestAPauseKeepsTheServiceWhileRequestsRun(t *testing.T) {
	for _, drains := range []bool{true, false} {
		for diesAfter := range 6 {
			play(t, func(c *colony) {
				c.works(shopService(2, "good"))
				time.Sleep(2 * Watch)
				c.set("b stays open on 2", true)
				c.locked(func() { c.diesAt = c.writes + diesAfter })
				go func() { _ = c.client().Pause(c.Context(), shopPause) }() // the entries show the outcome
				time.Sleep(gatePatience / 2)
				if !decode[spec.Site](c.entry("sites/shop.test").Value).Release.Paused {
					c.Error("new requests are not held")
				}
				if c.entry("services/apps/shop").Version == 0 {
					c.Error("the service has gone while a request may run")
				}
				if drains {
					c.set("b stays open on 2", false)
					time.Sleep(time.Second)
				} else {
					time.Sleep(gatePatience)
				}
				if c.entry("services/apps/shop").Version != 0 {
					c.Errorf("the service is still there; drained: %t", drains)
				}
			})
		}
	}
}

func shopAt(number, port int, command string) Request {
	r := shopService(number, command)
	r.Services[0].Port, r.Sites[0].Follow = port, fmt.Sprint("/apps/shop:", port)
	return r
}

// keepsPortWhileRequestsRun begins once the site names the next release.
func (c *colony) keepsPortWhileRequestsRun(port int, drains bool) {
	c.Helper()
	current := func() int { return decode[spec.Service](c.entry("services/apps/shop").Value).Port }
	time.Sleep(gatePatience / 2)
	if current() != port {
		c.Errorf("the service has left port %d while a request may run", port)
	}
	if drains {
		c.set("b stays open on 2", false)
		time.Sleep(time.Second)
	} else {
		time.Sleep(gatePatience)
	}
	if current() == port {
		c.Errorf("the service still has port %d; drained: %t", port, drains)
	}
	c.set("b stays open on 2", false)
}

func (c *colony) awaitSite(number int) {
	c.Helper()
	for range 600 {
		if decode[spec.Site](c.entry("sites/shop.test").Value).Release.Number == number {
			return
		}
		time.Sleep(time.Second)
	}
	c.Fatalf("the site never names release %d", number)
}

func TestAServiceKeepsItsPortWhileRequestsRun(t *testing.T) {
	for _, drains := range []bool{true, false} {
		for diesAfter := range 6 {
			play(t, func(c *colony) {
				c.works(shopAt(2, 80, "good"))
				time.Sleep(2 * Watch)
				c.set("b stays open on 2", true)
				c.locked(func() { c.diesAt = c.writes + diesAfter })
				go func() { _, _ = c.client().Try(c.Context(), shopAt(3, 81, "better")) }() // the entries show the outcome
				c.awaitSite(3)
				c.keepsPortWhileRequestsRun(80, drains)
				c.settles("better, shop.test --follow /apps/shop:81")
			})
		}
	}
}

func TestAReleaseThatIsTakenBackKeepsItsPortWhileRequestsRun(t *testing.T) {
	for _, drains := range []bool{true, false} {
		for diesAfter := range 6 {
			play(t, func(c *colony) {
				c.works(shopAt(1, 80, "good"))
				time.Sleep(2 * Watch)
				c.works(shopAt(2, 81, "worse"))
				c.set("b stays open on 2", true)
				c.locked(func() { c.diesAt = c.writes + diesAfter })
				c.set("2 errs", true)
				c.awaitSite(1)
				c.keepsPortWhileRequestsRun(81, drains)
				c.settles("good, shop.test --follow /apps/shop:80")
			})
		}
	}
}

func TestTheLeaderAwaitsNoGateIfThePortStays(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopService(2, "good"))
		time.Sleep(2 * Watch)
		c.set("b stays open on 2", true)
		c.abandon(shopService(3, "better"))
		c.runsRelease(3)
	})
}

func moved(number int) Request {
	r := shop(number)
	r.Sites[0].Name, r.Drop = "new.test", []string{"sites/shop.test"}
	return r
}

func TestADroppedSiteGoesFirstAndComesBackLast(t *testing.T) {
	for diesAfter := range 12 {
		for _, fails := range []bool{false, true} {
			play(t, func(c *colony) {
				_, err := spec.UpdateApp(c.Context(), c.store, "shop", func(*spec.App) {})
				if err != nil {
					c.Fatal(err)
				}
				c.works(shop(1))
				time.Sleep(2 * Watch)
				c.set("2 errs", fails)
				c.locked(func() {
					c.diesAt = c.writes + diesAfter
					c.afterWrite = func() {
						if len(c.list("sites/")) > 1 {
							c.Error("the old name and the new one are both stored")
						}
					}
				})
				c.abandon(moved(2))
				want, worked := "new.test --root /apps/shop/2", 2
				if fails {
					want, worked = "shop.test --root /apps/shop/1", 1
				}
				c.settles(want)
				if app, _ := spec.LoadApp(c.Context(), c.store, "shop"); app.Worked != worked {
					c.Errorf("release %d has worked, want %d", app.Worked, worked)
				}
			})
		}
	}
}

func TestADroppedSiteWaitsForASlowGateButNotForever(t *testing.T) {
	for _, closes := range []bool{true, false} {
		play(t, func(c *colony) {
			c.works(shop(1))
			time.Sleep(2 * Watch)
			c.set("2 errs", true)
			c.set("b stays open on 2", true)
			c.abandon(moved(2))
			for range 60 {
				if len(c.list("sites/")) > 0 {
					time.Sleep(time.Second)
				}
			}
			time.Sleep(20 * time.Second)
			c.has("")
			rest := gatePatience
			if closes {
				c.set("b stays open on 2", false)
				rest = time.Second
			}
			time.Sleep(rest)
			c.has("shop.test --root /apps/shop/1")
		})
	}
}

func TestADroppedSiteComesBackAfterTwoBadReleases(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shop(1))
		time.Sleep(2 * Watch)
		c.set("2 errs", true)
		c.set("3 errs", true)
		c.abandon(moved(2))
		third := moved(3)
		third.Drop = nil
		c.ends(third, spec.TakenBack, "it answers 500")
		c.settles("shop.test --root /apps/shop/1")
		c.takes(3*time.Second, 11*time.Second, func() { c.works(moved(4)) })
		c.set("4 errs", true)
		c.settles("shop.test --root /apps/shop/1")
	})
}

// A person removes the old name while the leader still watches.
func TestALateTakingBackLeavesARenamedApplicationItsSite(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shop(1))
		time.Sleep(2 * Watch)
		renamed := shop(2)
		renamed.Sites = append(renamed.Sites, renamed.Sites[0])
		renamed.Sites[0].Name = "new.test"
		c.works(renamed)
		if err := c.store.Put(c.Context(), "sites/shop.test", nil); err != nil {
			c.Fatal(err)
		}
		c.set("2 errs", true)
		c.settles("shop.test --root /apps/shop/1")
	})
}

func TestAnApplicationStartsAgainAfterAFailedRestore(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopService(1, "good"))
		failure := errors.New("the colony is full")
		if err := c.client().Paused(c.Context(), shopPause.Pause, func() error { return failure }); !errors.Is(err, failure) {
			c.Fatal(err)
		}
		c.runsRelease(1)
		c.abandon(shopPause)
		time.Sleep(2 * pauseLease)
		c.runsRelease(1)
	})
}
