package alerts_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// hosts is a colony whose three machines serve example.org, and run or stand by for /db.
type hosts struct{ *alerts.Snapshot }

func addressOf(i int) string { return fmt.Sprint("192.0.2.", i+1) }

func newHosts() hosts {
	h := hosts{colony()}
	both := spec.AllowedRoles{Sites: true, Services: true}
	h.Hosting = availability.Colony{Settled: true, Services: []availability.Run{{
		Definition: availability.Definition{Name: "/db", Age: time.Hour}, Unit: "db.service",
		Owner: "n1", Present: true, Running: true, Standby: []string{"n2", "n3"}}}}
	for i := range h.Machines {
		m, addresses := &h.Machines[i], []string{addressOf(i)}
		m.Facts = &alerts.Facts{Told: now, Clock: now, Uptime: time.Hour, Hosting: &spec.Report{Allowed: both, Gateway: &spec.GatewayReport{Addresses: addresses}}}
		h.Hosting.Machines = append(h.Hosting.Machines,
			availability.Machine{ID: m.ID.String(), Name: m.Name, Up: true, Report: spec.Report{Allowed: both}, Addresses: addresses})
	}
	h.addSite("example.org")
	return h
}

func (h hosts) addSite(name string) {
	h.Hosting.Sites = append(h.Hosting.Sites, availability.Definition{Name: name, Age: time.Hour})
	for i := range h.Machines {
		g := h.report(i).Gateway
		g.Sites = append(g.Sites, spec.SiteReport{Name: name, Served: true, Probed: true, NeedsCertificate: true, CertificateFrom: now.AddDate(0, 0, -30),
			CertificateUntil: now.AddDate(0, 0, 60), Resolved: true, PointsTo: []string{addressOf(0), addressOf(1), addressOf(2)}})
	}
}

func (h hosts) report(i int) *spec.Report   { return h.Machines[i].Facts.Hosting }
func (h hosts) site(i int) *spec.SiteReport { return &h.report(i).Gateway.Sites[0] }
func (h hosts) db() *availability.Run       { return &h.Hosting.Services[0] }

func (h hosts) everywhere(change func(*spec.SiteReport)) {
	for i := range h.Machines {
		for j := range h.report(i).Gateway.Sites {
			change(&h.report(i).Gateway.Sites[j])
		}
	}
}

func (h hosts) pointTo(addresses ...string) {
	h.everywhere(func(r *spec.SiteReport) { r.PointsTo = addresses })
}

func (h hosts) kill(i int) {
	h.Machines[i].State, h.Machines[i].Facts, h.Hosting.Machines[i].Up = honeyant.NodeDown, nil, false
	id := h.Machines[i].ID.String()
	h.db().Standby = slices.DeleteFunc(h.db().Standby, func(other string) bool { return other == id })
	if h.db().Owner == id {
		h.db().Present, h.db().Running = false, false
	}
}

// judge returns the verdict, and the keys of the alerts on sites and services with their fate.
func (h hosts) judge(spare int, standing ...string) (v alerts.Verdict, keys string) {
	found, all := alerts.Judge(h.Snapshot, &alerts.Settings{}, standing), h.Availability()
	var list []string
	for _, f := range found {
		fate := string(f.Level) + " " + string(f.Effect)
		switch {
		case !availability.IsAlert(f.Key):
			continue
		case f.Keep:
			fate = "keep"
		case f.Drop:
			fate = "drop"
		case f.Shown:
			fate = "shown"
		}
		list = append(list, strings.TrimSpace(f.Key+" "+fate))
	}
	return alerts.Sum(found, alerts.Spare{Machines: spare, Counted: true, Checked: true, Hosted: all.Summary(spare)}), strings.Join(list, ", ")
}

const (
	promised   = "All is well. Any one machine can fail, and all files are still there. The sites and services would survive that too."
	siteOpen   = "The colony works, but it is not known whether 1 site is available."
	siteAlone  = "the files would survive the loss of a machine. But 1 site may not."
	dbOpen     = "it is not known whether 1 service is available."
	dbAlone    = "But 1 service may not."
	noPHP      = "it answers with 502"
	installPHP = "apt-get install php-fpm"
)

func TestSitesAndServicesAreJudged(t *testing.T) {
	broken := func(r *spec.SiteReport) { r.Problem = &spec.Problem{Text: noPHP, Do: installPHP} }
	noCertificate := func(r *spec.SiteReport) { r.CertificateUntil = time.Time{} }
	refused := &spec.DNSReport{Asked: true, Problem: &spec.Problem{Text: "wrong key"}}
	nowhere := func(h hosts) { *h.db() = availability.Run{Definition: h.db().Definition, Unit: h.db().Unit} }
	lacks := func(h hosts, i int) {
		h.report(i).Services = []spec.ServiceReport{{Path: "/db", Lacks: []spec.Problem{{Text: "it has no user mysql", Do: "useradd mysql"}}}}
	}
	own := func(h hosts, name string, machines ...int) {
		for _, i := range machines {
			h.report(i).Gateway.Sites = append(h.report(i).Gateway.Sites, spec.SiteReport{Name: name, Local: true})
			h.Hosting.Machines[i].Added = []string{name}
		}
	}
	for name, c := range map[string]struct {
		change               func(hosts)
		standing             string
		keys, headline, says string
	}{
		"all is well": {change: func(hosts) {}, headline: promised},
		"a machine is down": {change: func(h hosts) { h.kill(2) }, says: "example.org still points to it",
			headline: "n3 (eve) is down. All files are there, and you can go on working. All sites and services are available."},
		"the only named machine is down": {change: func(h hosts) { h.pointTo(addressOf(2)); h.kill(2) }, keys: "sites/unserved critical failing",
			headline: "you can go on working. But 1 site is down.", says: "does not point to n1 (ada) and n2 (bob)"},
		"a first deploy is slow":         {change: func(h hosts) { h.everywhere(broken); h.Hosting.Sites[0].Debut = true }, headline: siteOpen},
		"the name has one record":        {change: func(h hosts) { h.pointTo(addressOf(0)) }, keys: "sites/unnamed shown", headline: siteAlone},
		"one name server has one record": {change: func(h hosts) { h.site(1).PointsTo = []string{addressOf(0)} }, keys: "sites/unnamed shown", headline: siteAlone},
		"the name leads elsewhere":       {change: func(h hosts) { h.pointTo("203.0.113.9") }, keys: "name/example.org shown", headline: siteOpen},
		"the name has a stale record": {change: func(h hosts) { h.pointTo(addressOf(0), addressOf(1), "203.0.113.9") }, keys: "name/example.org shown",
			headline: promised, says: "also points to 203.0.113.9"},
		"the name has no address": {change: func(h hosts) { h.pointTo() }, keys: "name/example.org warning", headline: siteOpen},
		"names are not known":     {change: func(h hosts) { h.everywhere(func(r *spec.SiteReport) { r.Resolved, r.PointsTo = false, nil }) }, headline: promised},
		"only IPv6 is public": {change: func(h hosts) {
			for i := range h.Machines {
				h.report(i).Gateway.Addresses[0] = fmt.Sprint("2001:db8::", i+1)
			}
			h.pointTo("2001:db8::1", "2001:db8::2", "2001:db8::3")
		}, keys: "sites/no-ipv4 shown", headline: promised, says: "sites#addresses"},
		"one machine allows sites": {change: func(h hosts) {
			*h.report(1), *h.report(2) = spec.Report{}, spec.Report{}
			h.site(0).Resolved = false
		},
			keys: "sites/consent shown", headline: siteAlone, says: "honeyant node allow sites"},
		"none allows sites": {change: func(h hosts) {
			*h.report(0), *h.report(1), *h.report(2) = spec.Report{}, spec.Report{}, spec.Report{}
		},
			keys: "sites/unserved critical failing", headline: "The site example.org is down. The colony itself works.", says: "No machine allows sites."},

		"a gateway cannot start": {change: func(h hosts) {
			h.report(1).Gateway, h.report(1).GatewayProblem = nil, &spec.Problem{Text: "port 443 is taken", Do: "ss -ltnp"}
		}, keys: "gateway/n2 warning failing", headline: "The gateway on n2 (bob) does not run.", says: "port 443 is taken. It should serve example.org. example.org still points"},
		"a gateway is silent": {change: func(h hosts) { h.report(1).Gateway = nil }, keys: "gateway/n2 warning", headline: promised},
		"for long": {change: func(h hosts) { h.report(1).Gateway = nil }, standing: "gateway/n2", keys: "gateway/n2 warning failing",
			headline: "The gateway on n2 (bob) does not run.", says: "journalctl -u honeyant-gateway"},
		"two daemons have just started": {change: func(h hosts) {
			for i := range 2 {
				h.report(i).Gateway, h.Machines[i].Facts.Uptime = nil, time.Second
			}
		}, standing: "gateway/n1", keys: "gateway/n1 keep", headline: siteAlone},
		"nobody was heard": {change: func(h hosts) {
			for i := range h.Machines {
				h.Machines[i].Facts.Told = now.Add(-time.Minute)
			}
		}, standing: "site/example.org", keys: "site/example.org keep", headline: siteOpen},

		"a site fails on one": {change: func(h hosts) { broken(h.site(2)) }, keys: "site/example.org warning failing",
			headline: "The site example.org fails on n3 (eve).", says: "On n3 (eve): it answers with 502. On n3 (eve): " + installPHP},
		"a site fails on all": {change: func(h hosts) { h.everywhere(broken) }, keys: "site/example.org critical failing", headline: "The site example.org is down."},
		"all serve an earlier version": {change: func(h hosts) { h.everywhere(broken); h.everywhere(func(r *spec.SiteReport) { r.Refused = true }) },
			keys: "site/example.org warning failing", headline: "The site example.org fails on"},
		"none has tested it yet": {change: func(h hosts) {
			h.everywhere(func(r *spec.SiteReport) { r.Probed = false })
			h.Hosting.Sites[0].Age = 0
		},
			keys: "site/example.org warning", headline: siteOpen},
		"its only gateway has just restarted": {change: func(h hosts) { h.pointTo(addressOf(0)); h.site(0).Probed = false },
			keys: "site/example.org warning", headline: siteOpen},
		"a site is well again":  {change: func(hosts) {}, standing: "site/example.org", headline: promised},
		"a bad site is removed": {change: func(h hosts) { h.Hosting.Sites = nil }, standing: "site/example.org", keys: "site/example.org drop", headline: "The services would"},
		"a site was just added": {change: func(h hosts) {
			h.Hosting.Sites = append(h.Hosting.Sites, availability.Definition{Name: "new.org", Age: time.Second})
		}, keys: "site/new.org warning", headline: siteOpen},
		"and has no certificate yet": {change: func(h hosts) { h.everywhere(noCertificate); h.Hosting.Sites[0].Age = 30 * time.Second },
			keys: "certificate/example.org warning", headline: siteOpen},
		"it gets none": {change: func(h hosts) { h.everywhere(noCertificate); h.site(0).CertificateError = "connection refused" },
			keys: "certificate/example.org critical failing", headline: "The site example.org has no certificate on n1 (ada), n2 (bob) and n3 (eve).", says: "connection refused."},
		"a certificate has expired": {change: func(h hosts) { h.everywhere(func(r *spec.SiteReport) { r.CertificateUntil = now }) },
			keys: "certificate/example.org critical failing", headline: "The certificate of example.org has expired"},
		"a certificate expires": {change: func(h hosts) {
			h.site(1).CertificateFrom, h.site(1).CertificateUntil = now.AddDate(0, 0, -80), now.AddDate(0, 0, 10)
		},
			keys: "certificate/example.org warning", headline: promised, says: "expires in 10 days"},
		"a short certificate is due for renewal": {change: func(h hosts) {
			h.site(1).CertificateFrom, h.site(1).CertificateUntil = now.Add(-8*time.Hour), now.Add(4*time.Hour)
		}, headline: promised},

		"a machine has a site of its own": {change: func(h hosts) { own(h, "own.org", 2) }, keys: "sites/local shown", headline: siteAlone, says: "site import"},
		"two have the same domain":        {change: func(h hosts) { own(h, "own.org", 1, 2) }, headline: promised},
		"two have the same port":          {change: func(h hosts) { own(h, ":8080", 1, 2) }, keys: "sites/local shown", headline: "But 2 sites may not."},
		"a site dies with its machine": {change: func(h hosts) { own(h, "own.org", 2); h.kill(2) }, keys: "sites/unserved critical failing",
			headline: "But 1 site is down.", says: "The site own.org is down. n3 (eve) is down. Start that machine."},
		"its gateway has never reported": {change: func(h hosts) {
			own(h, "own.org", 2)
			h.pointTo(addressOf(0), addressOf(1))
			*h.report(2) = spec.Report{}
		},
			keys: "sites/unheard/n3 shown", headline: siteOpen},
		"its gateway has ended": {change: func(h hosts) {
			own(h, "own.org", 2)
			h.pointTo(addressOf(0), addressOf(1))
			*h.report(2) = spec.Report{GatewayLost: true}
		}, keys: "gateway/n3 warning, sites/unserved critical failing", headline: "The site own.org is down."},
		"its daemon is too old to tell": {change: func(h hosts) {
			own(h, "own.org", 2)
			h.pointTo(addressOf(0), addressOf(1))
			h.Machines[2].Facts.Hosting, h.Machines[2].Facts.Uptime = nil, 0
		}, headline: siteOpen},

		"a service is handed over": {change: func(h hosts) { h.db().Running = false }, headline: dbOpen},
		"a service fails over": {change: func(h hosts) { h.kill(0) }, keys: "runner//db critical",
			headline: "you can go on working. It is not known yet whether 1 service is available."},
		"a service is stopped everywhere": {change: nowhere, keys: "runner//db critical failing",
			headline: "The service in /db does not run.", says: "Read its log on n1 (ada): journalctl -u db.service"},
		"a new leader has heard no runner": {change: func(h hosts) { nowhere(h); h.Hosting.Settled = false }, keys: "runner//db critical", headline: dbOpen},
		"a service was just added":         {change: func(h hosts) { nowhere(h); h.db().Age = time.Second }, keys: "runner//db critical", headline: dbOpen},
		"no machine can run it": {change: func(h hosts) { nowhere(h); h.db().Age = time.Second; lacks(h, 0); lacks(h, 1); lacks(h, 2) },
			keys: "runner//db critical failing", headline: "does not run.", says: "On n1 (ada), n2 (bob) and n3 (eve): useradd mysql"},
		"none stands by": {change: func(h hosts) { h.db().Standby = nil; lacks(h, 1); h.report(2).Allowed.Services = false },
			keys: "standby//db warning", headline: dbAlone, says: "On n2 (bob): it has no user mysql."},
		"a new machine lacks something": {change: func(h hosts) { h.db().Standby = []string{"n2"}; lacks(h, 2) }, keys: "standby//db shown",
			headline: promised, says: "n3 (eve) cannot run the service in /db."},
		"honeyant run dies with its machine": {change: func(h hosts) { h.db().Unit, h.db().Standby = "", nil; h.kill(0) },
			keys: "runner//db critical failing", headline: "But 1 service is down.", says: "Start the same honeyant run"},
		"the owner cannot forward": {change: func(h hosts) { h.report(0).Forwarding = []string{"no route"} }, keys: "forwarding/n1 warning failing",
			headline: "n1 (ada) cannot forward connections to a service.", says: "no route."},
		"a machine is cut off from the database": {change: func(h hosts) {
			h.report(1).Unreached = []spec.Unreached{{Path: "/db", Owner: "n1", Cause: "no route"}}
		}, keys: "forwarding/n2 warning failing", headline: "n2 (bob) cannot forward", says: "/db, because it cannot connect to n1: no route."},
		"so are all while its machine is dead": {change: func(h hosts) {
			h.kill(0)
			h.report(1).Unreached = []spec.Unreached{{Path: "/db", Owner: "n1"}}
		}, keys: "runner//db critical"},
		"an application needs it": {change: func(h hosts) {
			h.db().Untried, h.Hosting.Apps = h.db().Standby, []availability.App{{Name: "blog", Database: "/db"}}
		}, keys: "spare//db shown", headline: dbAlone, says: "holds the database of blog."},
		"it is removed under an application": {change: func(h hosts) {
			h.Hosting.Services, h.Hosting.Apps = nil, []availability.App{{Name: "blog", Database: "/db", Recipe: "mariadb"}}
		}, keys: "database/blog warning failing", headline: "The database of blog has no server.", says: "honeyant service add /srv/colony/db --recipe mariadb"},
		"the DNS provider refuses": {change: func(h hosts) { h.report(0).Gateway.DNS = refused }, keys: "dns/provider warning", headline: promised, says: "wrong key."},
		"another gateway reaches it": {change: func(h hosts) {
			h.report(0).Gateway.DNS, h.report(1).Gateway.DNS = refused, &spec.DNSReport{Asked: true}
		},
			standing: "dns/provider", headline: promised},
		"the provider is switched off": {change: func(hosts) {}, standing: "dns/provider", keys: "dns/provider drop", headline: promised},
		"a stopped service is removed": {change: func(h hosts) { h.Hosting.Services = nil }, standing: "runner//db", keys: "runner//db drop", headline: "The sites would"},
		"the stand-bys are untried": {change: func(h hosts) { h.db().Untried = h.db().Standby }, keys: "spare//db shown", headline: dbAlone,
			says: ": honeyant service rehearse /db"},
		"one is tried": {change: func(h hosts) { h.db().Untried = []string{"n2"} }, standing: "spare//db", headline: promised},
		"it has failed on one": {change: func(h hosts) { h.db().Failed = map[string]string{"n2": "it exited"} }, keys: "spare//db shown", headline: promised,
			says: "On n2 (bob): it exited."},
		"and a trial on the other": {change: func(h hosts) {
			h.db().Failed = map[string]string{"n2": "it exited"}
			h.report(2).Services = []spec.ServiceReport{{Path: "/db", Doubts: []spec.Problem{{Text: "denied", Do: "allow it"}}}}
		}, keys: "spare//db warning", headline: dbAlone, says: "On n3 (eve): allow it"},
		"it has local data": {change: func(h hosts) {
			h.report(0).Services = []spec.ServiceReport{{Path: "/db", LocalData: []spec.Problem{{Text: "it writes to /home/app", Do: "move it"}}}}
		}, keys: "spare//db warning", headline: dbAlone, says: "/home/app"},
		"a container crashes": {change: func(h hosts) {
			h.report(0).Services = []spec.ServiceReport{{Path: "/db", Faults: []spec.Problem{{Text: "The container worker keeps crashing.", Do: "read it"}}}}
		}, keys: "fault//db warning failing", headline: "A part of the service in /db fails.", says: "container worker"},
		"it fits nowhere else": {change: func(h hosts) { h.db().Memory, h.db().Free = 300<<20, map[string]int64{"n2": 200 << 20, "n3": 0} },
			keys: "spare//db warning", headline: dbAlone, says: "MiB on n2 (bob)"},
		"a definition is damaged": {change: func(h hosts) { h.Hosting.Damage = "sites/x is damaged" }, headline: "cannot be read."},
	} {
		h := newHosts()
		c.change(h)
		v, keys := h.judge(1, strings.Fields(c.standing)...)
		var text string
		for _, f := range v.Findings {
			text += f.Text() + "\n"
			if availability.IsAlert(f.Key) && f.Do == "" {
				t.Errorf("%s: %s has no next step", name, f.Key)
			}
		}
		if keys != c.keys || !strings.Contains(v.Headline, c.headline) || !strings.Contains(text, c.says) || v.Health == "critical" {
			t.Errorf("%s: %s, with %q:\n%s\n%s", name, v.Health, keys, v.Headline, text)
		}
		all, blog := h.Availability(), availability.App{Sites: []string{"example.org"}, Database: "/db"}
		judged := all.OfApp(blog, availability.Files{CanLose: 1, Certain: true})
		if v.Headline == promised && judged.CanLose == 0 || strings.Contains(v.Headline, dbAlone) && judged.CanLose > 0 {
			t.Errorf("%s: the headline is %q, and the application's verdict %+v", name, v.Headline, judged)
		}
	}
}

func TestNobodyIsToldToEditRecordsThatTheColonyKeeps(t *testing.T) {
	note := &spec.Problem{Text: "example.org is in none of the provider's zones.", Do: "Give the key access."}
	for state, change := range map[string]func(hosts){
		"no address":   func(h hosts) { h.pointTo() },
		"one address":  func(h hosts) { h.pointTo(addressOf(0)) },
		"a stale one":  func(h hosts) { h.pointTo(addressOf(0), addressOf(1), "203.0.113.9") },
		"only a stale": func(h hosts) { h.pointTo("203.0.113.9") },
		"only a dead":  func(h hosts) { h.pointTo(addressOf(2)); h.kill(2) },
	} {
		for _, c := range []struct {
			name spec.DNSName
			want string
		}{
			{spec.DNSName{Name: "example.org"}, "Wait"},
			{spec.DNSName{Name: "example.org", Note: note, Unused: true}, "Wait"},
			{spec.DNSName{Name: "example.org", Note: note}, note.Text + " " + note.Do},
		} {
			h := newHosts()
			h.report(0).Gateway.DNS = &spec.DNSReport{Asked: true, Names: []spec.DNSName{c.name}}
			change(h)
			v, _ := h.judge(1)
			steps := stepsOf(v)
			if len(steps) != 1 || !strings.HasPrefix(steps[0], c.want) {
				t.Errorf("%s, %+v: %q", state, c.name, steps)
			}
		}
	}
}

func stepsOf(v alerts.Verdict) (steps []string) {
	for _, f := range v.Findings {
		if availability.IsAlert(f.Key) {
			steps = append(steps, f.Do)
		}
	}
	return steps
}

func TestADeletedDirectoryHasOneStep(t *testing.T) {
	h := newHosts()
	*h.db() = availability.Run{Definition: h.db().Definition, Unit: h.db().Unit}
	for i, p := range []*spec.Problem{{Text: "its unit does not run", Do: "Start it"}, spec.MissingDirectory("/srv/my db"), spec.MissingDirectory("/srv/my db")} {
		h.report(i).Services = []spec.ServiceReport{{Path: "/db", Lacks: []spec.Problem{*p}}}
	}
	v, _ := h.judge(1)
	steps := stepsOf(v)
	if len(steps) != 1 || strings.Count(steps[0], "On ") != 1 || !strings.HasSuffix(steps[0], "honeyant restore '/srv/my db'") {
		t.Errorf("%q", steps)
	}
}

func TestAHundredFailingSitesMakeFewAlerts(t *testing.T) {
	h := newHosts()
	for i := range 100 {
		h.addSite(fmt.Sprintf("site%03d.org", i))
	}
	h.everywhere(func(r *spec.SiteReport) { r.Problem = &spec.Problem{Text: noPHP} })
	v, keys := h.judge(1, "site/site099.org")
	if len(v.Findings) != 9 || !strings.Contains(keys, "site/site099.org critical") || !strings.Contains(v.Findings[8].Title, "92 other sites have") {
		t.Errorf("%s: %+v", keys, v.Findings)
	}
	for i := range h.Machines {
		h.report(i).Gateway = nil
	}
	if v, keys = h.judge(1); len(v.Findings) != 4 || !strings.Contains(v.Headline, "and 98 others are down.") {
		t.Errorf("%s: %s", keys, v.Headline)
	}
}

// The truth is made up first. The reports tell some of it, and the promise must hold for all of it.
func TestThePromiseHoldsWhicheverMachinesFail(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	promises := map[int]int{}
	for range 3000 {
		h := newHosts()
		var named []string
		var serve, run int
		h.db().Standby = nil
		for i := range h.Machines {
			if r.IntN(6) > 0 {
				named = append(named, addressOf(i))
			}
		}
		h.pointTo(named...)
		for i := range h.Machines {
			serves, runs := slices.Contains(named, addressOf(i)), i == 0 || r.IntN(6) > 0
			if runs && i > 0 {
				h.db().Standby = append(h.db().Standby, h.Machines[i].ID.String())
			}
			fault := r.IntN(24)
			switch fault {
			case 0:
				h.site(i).Problem = &spec.Problem{Text: noPHP}
			case 1:
				h.site(i).CertificateUntil = now.Add(-time.Second)
			case 2:
				h.report(i).Gateway.Sites = nil
			case 3:
				h.report(i).Gateway = nil
			case 4: // its gateway has died since
				h.Machines[i].Facts.Told = now.Add(-time.Minute)
			case 5: // it has died, and the board does not know yet
				h.Machines[i].Silent, runs = 4*time.Second, false
			case 6:
				h.Machines[i].Verdict, runs = health.Verdict{Fault: health.Unreachable}, false
			}
			if serves && fault > 6 {
				serve++
			}
			if runs {
				run++
			}
		}
		v, _ := h.judge(2)
		all := h.Availability()
		promise := all.Summary(2).CanLose
		said := map[bool]int{true: 1}[strings.Contains(v.Headline, "Any one machine")] + map[bool]int{true: 2}[strings.Contains(v.Headline, "Any 2 machines")]
		if promise != max(0, min(serve, run)-1) || said > promise {
			t.Fatalf("%d serve and %d can run it, but %d can fail: %s\n%+v", serve, run, promise, v.Headline, all)
		}
		promises[said]++
	}
	if len(promises) != 3 {
		t.Errorf("the promises made: %v", promises)
	}
}
