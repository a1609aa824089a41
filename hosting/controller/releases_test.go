package controller

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// playGate opens after two seconds. Until the next probe, the site has the health of the release
// before. The facts say what a release does.
func (c *colony) playGate(e registry.Entry, s *spec.SiteReport, machine *spec.Report) {
	r, age := decode[spec.Site](e.Value).Release, time.Since(e.Modified)
	if r.App == "" {
		return
	}
	does := func(what string) bool { return c.facts[fmt.Sprint(r.Number, " ", what)] }
	gate := spec.GateReport{Release: r, State: spec.GateClosed}
	s.CertificateUntil = time.Time{}
	switch {
	case r.Paused:
	case does("does not fit"):
		gate.Problem = &spec.Problem{Text: "the colony is full"}
	case age < 2*time.Second, does("is large") && age < 10*time.Minute:
	case age < 3*time.Second:
		gate.State = spec.GateOpen
	default:
		gate.State, s.Release = spec.GateOpen, r
		if does("errs") || does("migrates") && age < 5*time.Minute {
			s.Problem = &spec.Problem{Text: "it answers 500"}
		}
	}
	if does("hangs") && s.Release == r {
		s.Problem, s.Unanswered = &spec.Problem{Text: "it gives no answer"}, true
	}
	machine.Gates = append(machine.Gates, gate)
}

func shop(number int) Request {
	r := spec.Release{App: "shop", Number: number, Files: strings.Repeat("0", 64)}
	return sites(spec.Site{Name: "shop.test", Root: fmt.Sprint("/apps/shop/", number), Release: r})
}

func shopService(number int, command string) Request {
	r := shop(number)
	r.Sites[0].Root, r.Sites[0].Follow = "", "/apps/shop:80"
	r.Services = []spec.Service{{Path: "/apps/shop", Port: 80, Command: []string{command}, Release: r.Sites[0].Release}}
	return r
}

func (c *colony) takes(least, most time.Duration, f func()) {
	c.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took < least || took > most {
		c.Errorf("it took %s, want %s to %s", took, least, most)
	}
}

func TestAReleaseIsJudgedByItsOwnProbes(t *testing.T) {
	play(t, func(c *colony) {
		c.set("1 errs", true)
		c.ends(shop(1), spec.TakenBack, "it answers 500")
		c.has("")
		c.takes(3*time.Second, 6*time.Second, func() { c.works(shop(2)) })
		c.settles("shop.test --root /apps/shop/2")

		c.set("3 errs", true)
		c.takes(errorPatience, errorPatience+8*time.Second, func() { c.ends(shop(3), spec.TakenBack, "it answers 500") })
		c.set("4 does not fit", true)
		c.takes(0, 2*time.Second, func() { c.ends(shop(4), spec.TakenBack, "the colony is full") })
		c.works(shop(5))
		c.set("5 errs", true)
		c.settles("shop.test --root /apps/shop/2")

		c.set("6 is large", true)
		c.works(shop(6))
		c.set("7 migrates", true)
		patient := shop(7)
		patient.Trial = 10 * time.Minute
		c.works(patient)
		c.settles("shop.test --root /apps/shop/7")
	})
}

func TestAReleaseWithPHPMustWorkForLonger(t *testing.T) {
	play(t, func(c *colony) {
		c.works(service("/db", 3306, "db"))
		r := shop(1)
		site := &r.Sites[0]
		site.Root, site.PHP, site.Home, site.UID = "", "/apps/shop", "/apps/shop", spec.LastOwnUser
		c.takes(7*time.Second, 11*time.Second, func() { c.works(r) })
	})
}

func TestAServicesReleaseIsJudgedQuickly(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shopService(1, "one"))
		time.Sleep(2 * Watch)
		c.takes(Steady, 11*time.Second, func() { c.works(shopService(2, "two")) })
		c.takes(errorPatience, errorPatience+8*time.Second, func() { c.ends(shopService(3, "errors"), spec.TakenBack, "it answers 502") })
		c.takes(errorPatience, errorPatience+8*time.Second, func() { c.ends(shopService(4, "silent"), spec.TakenBack, "it answers 502") })
		c.works(shopService(5, "recovers"))
		c.settles("recovers, shop.test --follow /apps/shop:80")
	})
}

func TestOnlyADeployChangesAnApplication(t *testing.T) {
	play(t, func(c *colony) {
		c.works(shop(1))
		c.refuses(sites(spec.Site{Name: "shop.test", Root: "/www"}), "belongs to the application shop")
		c.refuses(service("/apps/shop/db", 81, "db"), "would have files of the application shop")
		c.works(shopService(2, "two"))
		c.refuses(service("/apps/shop", 80, "mine"), "belongs to the application shop")
		c.works(Request{Restart: []string{"/apps/shop"}})
	})
}

// A load of a dump relies on this.
func TestKeepingTheLiveReleaseEndsItsTrial(t *testing.T) {
	play(t, func(c *colony) {
		r := shopService(1, "one")
		c.works(r)
		r.Keep = true
		c.takes(0, 11*time.Second, func() { c.works(r) })
		c.set("1 errs", true)
		time.Sleep(2 * ServiceTrial)
		c.set("1 errs", false)
		r.Sites[0].Release.Restarts, r.Services[0].Release.Restarts = 1, 1
		c.takes(0, 11*time.Second, func() { c.works(r) })
		c.settles("one, shop.test --follow /apps/shop:80")
	})
}
