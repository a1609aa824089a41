package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAPortClosesOnlyIfVisitorsGainByIt(t *testing.T) {
	now, earlier := time.Now(), time.Now().Add(-time.Hour)
	site := func(name string, h health, to ...string) observed {
		return observed{target: target{report: spec.SiteReport{Name: name, Served: true}, add: Addition{To: to}}, health: &h}
	}
	failing := health{fault: errNoAnswer, since: earlier}
	bad, unnamed := site("a.test", failing), site("a.test", failing)
	unnamed.onlyHere = true
	served, cutOff := news{now, true, map[string]bool{"a.test": true}}, news{at: earlier, others: true}
	for name, c := range map[string]struct {
		news
		sites []observed
		want  string
	}{
		"another serves it":      {served, []observed{bad}, "[443]"},
		"it has just failed":     {served, []observed{site("a.test", health{fault: errNoAnswer, since: now})}, "[]"},
		"all fail alike":         {news{at: now, others: true}, []observed{bad}, "[]"},
		"a neighbour works":      {served, []observed{bad, site("b.test", health{})}, "[]"},
		"cut off":                {cutOff, []observed{bad, site("b.test", health{}), site("sftp", failing)}, "[443 2022]"},
		"it works all the same":  {cutOff, []observed{site("a.test", health{worked: now})}, "[]"},
		"one needs no colony":    {cutOff, []observed{bad, site("b.test", health{}, "origin")}, "[]"},
		"it is the only gateway": {news{at: earlier}, []observed{bad}, "[]"},
		"no other address":       {cutOff, []observed{unnamed, site(":8080", failing)}, "[]"},
	} {
		if got := fmt.Sprint(divert(c.sites, &c.news).ports); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// A rejectedSite hides the probe's result, so all gateways would close for one another.
func TestNoVisitorIsSentToAGatewayThatRefusesTheSite(t *testing.T) {
	g := &spec.GatewayReport{Sites: []spec.SiteReport{
		{Name: "a.test", Served: true, Probed: true},
		{Name: "b.test", Served: true, Probed: true, Refused: true, Problem: &spec.Problem{}},
	}}
	if got := servedBy([]spec.Machine{{Heard: true, Report: spec.Report{Gateway: g}}}); !got["a.test"] || got["b.test"] {
		t.Error(got)
	}
}

func TestADashboardCanBeSeenWithoutAQuorum(t *testing.T) {
	for _, c := range []struct {
		name, dashboard string
		steered         bool
		silence         time.Duration
		open            bool
	}{
		{"a.test", "socket", true, time.Minute, false},
		{"a.test", "socket", true, time.Hour, true},
		{"a.test", "socket", false, time.Hour, false},
		{"a.test", "off", true, time.Hour, false},
		{"a.test:8443", "socket", false, time.Minute, true},
		{"a.test:8443", "off", false, time.Minute, false},
	} {
		drive := target{report: spec.SiteReport{Name: c.name, Served: true}, add: Addition{Dav: "/files", Dashboard: c.dashboard}}
		seen := observed{target: drive, health: &health{fault: errNoAnswer}, steered: c.steered}
		d := divert([]observed{seen}, &news{at: time.Now().Add(-c.silence), others: true})
		if open := len(d.ports) == 0; open != c.open {
			t.Errorf("%+v: it closes %v", c, d.ports)
		}
	}
}
