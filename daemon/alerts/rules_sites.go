// This file raises alerts for sites whose gateway, certificate, answers or DNS records fail. A
// cause that many sites share is one alert.

package alerts

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

const (
	// gatewayHold comes on top of the 35 s for which a daemon believes its gateway's last report.
	gatewayHold = 45 * time.Second
	// certificateHold is the time that an authority gets for a first certificate.
	certificateHold = 90 * time.Second
	// nameHold is the time that a person gets to enter a new site's address records.
	nameHold = 10 * time.Minute
)

// inState returns the gateways of a site that are in one of some states.
func inState(s *availability.Site, states ...availability.State) []availability.Gateway {
	return slices.DeleteFunc(slices.Clone(s.Gateways), func(g availability.Gateway) bool { return !slices.Contains(states, g.State) })
}

func machinesOf(gateways []availability.Gateway) string {
	var names []string
	for _, g := range gateways {
		names = append(names, g.Machine.String())
	}
	return some(names)
}

// siteKey tells apart the sites of one name that are each on a machine of their own.
func siteKey(kind string, s *availability.Site) string {
	if s.Local && !availability.IsDomain(s.Name) {
		return kind + "/" + s.Name + "@" + s.Gateways[0].Node
	}
	return kind + "/" + s.Name
}

// sitesOn names the sites whose gateway on a machine passes a test.
func (v *hostingView) sitesOn(id string, test func(*availability.Site, *availability.Gateway) bool) (names []string) {
	for i := range v.served.Sites {
		s := &v.served.Sites[i]
		if slices.ContainsFunc(s.Gateways, func(g availability.Gateway) bool { return g.Node == id && test(s, &g) }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// stillNamed says which names lead visitors to a gateway that does not answer.
func (v *hostingView) stillNamed(id string) string {
	names := v.sitesOn(id, func(s *availability.Site, g *availability.Gateway) bool {
		return s.State == availability.Served && s.Points == availability.ToGateways && !g.Unnamed
	})
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" %s still %s to it, so some visitors wait for the next address.", some(names), plural(uint64(len(names)), "points", "point"))
}

// gateways is about machines that are up, and whose gateway does not run.
func (v *hostingView) gateways() {
	for i := range v.colony.Machines {
		m := &v.colony.Machines[i]
		v.unheardGateway(m)
		names := v.sitesOn(m.ID, func(_ *availability.Site, g *availability.Gateway) bool { return g.State == availability.Stopped })
		if len(names) == 0 {
			continue
		}
		f := Finding{Key: availability.GatewayAlert + "/" + m.ID, Level: Warning, Hold: gatewayHold, Repeat: day,
			Title: fmt.Sprintf("The gateway on %s does not run.", m), Over: fmt.Sprintf("The gateway on %s runs again.", m),
			Cause: "It has stopped reporting to its daemon.", Do: "Read its log on " + m.String() + ": " + howto.GatewayLog(m.String())}
		p := m.Report.GatewayProblem
		if p != nil {
			f.Cause = onMachine(m, sentence(p.Text))
		}
		if p != nil && p.Do != "" {
			f.Do = onMachine(m, p.Do)
		}
		f.Cause += " It should serve " + some(names) + "." + v.stillNamed(m.ID)
		v.failsIf(&f, p != nil)
		v.add(f)
	}
}

// unheardGateway is about a machine's own gateway, which may well run without reporting.
func (v *hostingView) unheardGateway(m *availability.Machine) {
	names := v.sitesOn(m.ID, func(_ *availability.Site, g *availability.Gateway) bool { return g.State == availability.Unknown })
	if len(names) > 0 && !m.Unsure() {
		v.add(Finding{Key: availability.SitesAlert + "/unheard/" + m.ID, Level: Notice, Shown: true,
			Title: fmt.Sprintf("The colony cannot watch %s on %s.", some(names), m),
			Cause: "That gateway has never reported: it does not run, is older, or does not run as root.",
			Do:    "Check it there: honeyant gateway status. To have the colony serve and watch its sites: honeyant node allow sites && honeyant site import"})
	}
}

// hasNoGateway reports whether no gateway runs that visitors of a site could reach.
func hasNoGateway(s *availability.Site) bool {
	return s.State == availability.Down && !slices.ContainsFunc(s.Gateways, func(g availability.Gateway) bool {
		return !g.Unnamed && g.State != availability.Down && g.State != availability.Stopped
	})
}

func (v *hostingView) sites() {
	var failing []Finding
	var unserved []*availability.Site
	for i := range v.served.Sites {
		s := &v.served.Sites[i]
		if hasNoGateway(s) {
			unserved = append(unserved, s)
		}
		if s.Debut { // the deploy itself tells how that ends
			continue
		}
		if bad := append(inState(s, availability.Failing), inState(s, availability.Starting)...); len(bad) > 0 {
			failing = append(failing, v.failingSite(s, bad))
		}
	}
	v.unserved(unserved)
	v.addSome(availability.SiteAlert, "site", failing)
	v.loneGateways()
}

// failingSite is about running gateways that have not loaded a site, or get errors from it.
func (v *hostingView) failingSite(s *availability.Site, bad []availability.Gateway) Finding {
	name, first := parse.Clean(s.Name), &bad[0]
	f := Finding{Key: siteKey(availability.SiteAlert, s), Level: Warning, Stage: 1, Hold: hostingHold, Repeat: day,
		Title: fmt.Sprintf("The site %s fails on %s.", name, machinesOf(bad)), Over: fmt.Sprintf("The site %s works again.", name),
		Cause: fmt.Sprintf("The gateway on %s has not loaded or tested it.", first.Machine),
		Do:    fmt.Sprintf("Read the gateway's log on %s: %s", first.Machine, howto.GatewayLog(first.Machine.String()))}
	if p := first.Problem; p != nil {
		f.Cause = onMachine(first.Machine, sentence(p.Text))
	}
	if p := first.Problem; p != nil && p.Do != "" {
		f.Do = onMachine(first.Machine, p.Do)
	}
	if s.State == availability.Down {
		f.Level, f.Stage, f.Title = Critical, 2, fmt.Sprintf("The site %s is down.", name)
	}
	v.nameApplication(&f, s)
	v.failsIf(&f, first.Problem != nil || s.State == availability.Down)
	return f
}

// unserved is about the sites for which no gateway runs. It explains the first of them.
func (v *hostingView) unserved(sites []*availability.Site) {
	if len(sites) == 0 {
		return
	}
	var names []string
	for _, s := range sites {
		names = append(names, s.Name)
	}
	first := sites[0]
	f := Finding{Key: availability.SitesAlert + "/unserved", Level: Critical, Effect: Failing, Stage: len(sites), Hold: gatewayHold, Repeat: day,
		Title: fmt.Sprintf(plural(uint64(len(names)), "The site %s is down.", "The sites %s are down."), some(names)),
		Over:  "Each site has a gateway again."}
	var causes []string
	if down := inState(first, availability.Down); len(down) > 0 {
		causes = append(causes, fmt.Sprintf("%s %s down.", machinesOf(down), plural(uint64(len(down)), "is", "are")))
	}
	if stopped := inState(first, availability.Stopped); len(stopped) > 0 {
		causes = append(causes, fmt.Sprintf("The gateway does not run on %s.", machinesOf(stopped)))
	}
	switch others := inState(first, availability.Served); {
	case len(first.Gateways) == 0:
		causes, f.Do = []string{"No machine allows sites."}, "On each machine that is to serve them: honeyant node allow sites"
	case len(others) > 0:
		causes = append(causes, fmt.Sprintf("%s does not point to %s, where it is served.", parse.Clean(first.Name), machinesOf(others)))
		f.Do = cmp.Or(v.providerStep(first), "Change its address records to those that this prints: honeyant site ls")
	case first.Local && len(inState(first, availability.Stopped)) == 0:
		f.Do = "Start that machine. If it is gone for good, remove it, and run on the machine that replaces it: honeyant node restore " + first.Gateways[0].Node
	case first.Local:
		f.Do = "Start the gateway. If a site is not wanted any more, run there: honeyant gateway rm NAME"
	default:
		f.Do = "Bring one of those back. Or let another machine serve the sites, by running there: honeyant node allow sites"
	}
	f.Cause = strings.Join(causes, " ")
	v.add(f)
}

// loneGateways says why status makes no promise for sites that work.
func (v *hostingView) loneGateways() {
	if len(v.colony.Machines) < 2 {
		return
	}
	addRecords := awaitRecords // unless one of the names needs a person
	names := map[string][]string{}
	for i := range v.served.Sites {
		s := &v.served.Sites[i]
		working := inState(s, availability.Served)
		switch {
		case s.State != availability.Served || s.CanLose > 0:
		case slices.ContainsFunc(working, func(g availability.Gateway) bool { return g.Unnamed }):
			names["unnamed"] = append(names["unnamed"], s.Name)
			if addRecords == awaitRecords {
				addRecords = cmp.Or(v.providerStep(s), "Add the address records of the other gateways, which this prints: honeyant site ls")
			}
		case len(s.Gateways) > 1: // the trouble of the others is told
		case s.Local:
			names["local"] = append(names["local"], s.Name)
		default:
			names["consent"] = append(names["consent"], s.Name)
		}
	}
	steps := []struct{ key, do string }{
		{"local", "To serve a machine's own sites from all gateways, run there: honeyant site import"},
		{"unnamed", addRecords},
		{"consent", "Let another machine serve the sites, by running there: honeyant node allow sites"},
	}
	for _, step := range steps {
		if lone := names[step.key]; len(lone) > 0 {
			v.add(Finding{Key: availability.SitesAlert + "/" + step.key, Level: Notice, Shown: true, Do: step.do,
				Title: fmt.Sprintf("Visitors get %s from one machine only.", some(lone))})
		}
	}
}

// certificates is about those that are missing, have expired, or were not renewed in time.
func (v *hostingView) certificates() {
	var found []Finding
	for i := range v.served.Sites {
		s := &v.served.Sites[i]
		bad := inState(s, availability.NoCertificate)
		missing := len(bad) > 0
		if !missing {
			bad = slices.DeleteFunc(slices.Clone(s.Gateways), func(g availability.Gateway) bool { return !g.Expiring })
		}
		if len(bad) == 0 {
			continue
		}
		name, first := parse.Clean(s.Name), &bad[0]
		f := Finding{Key: siteKey(availability.CertificateAlert, s), Level: Warning, Stage: 2, Hold: certificateHold, Repeat: day,
			Title: fmt.Sprintf("The site %s has no certificate on %s.", name, machinesOf(bad)),
			Over:  fmt.Sprintf("The site %s has a good certificate.", name),
			Cause: onMachine(first.Machine, sentence(cmp.Or(first.CertificateError, "the gateway has not got a new one"))),
			Do: fmt.Sprintf("Check that the name points to the gateways, and that their ports 80 and 443 are open. Then read the log on %s: %s",
				first.Machine, howto.GatewayLog(first.Machine.String()))}
		switch {
		case !missing:
			f.Stage, f.atOnce = 1, true
			f.Title = fmt.Sprintf("The certificate of %s expires in %s.", name, human.About(first.CertificateUntil.Sub(v.Now)))
		case !first.CertificateUntil.IsZero():
			f.Title = fmt.Sprintf("The certificate of %s has expired on %s.", name, machinesOf(bad))
		}
		if missing && s.State == availability.Down {
			f.Level, f.Stage = Critical, 3
		}
		if missing {
			v.failsIf(&f, first.CertificateError != "" || s.State == availability.Down)
		}
		found = append(found, f)
	}
	v.addSome(availability.CertificateAlert, "site", found)
}

// names is about address records. One that leads elsewhere may be meant, so nobody is told of it.
func (v *hostingView) names() {
	var found []Finding
	for i := range v.served.Sites {
		s := &v.served.Sites[i]
		name := parse.Clean(s.Name)
		f := Finding{Key: siteKey(availability.NameAlert, s), Level: Notice, Shown: true, Do: "Point the name to the gateways. This says which addresses it lacks: honeyant site ls"}
		switch {
		case s.Points == availability.ToNowhere:
			f.Level, f.Shown, f.atOnce, f.Hold, f.Repeat = Warning, false, true, nameHold, day
			f.Title, f.Over = fmt.Sprintf("The name of the site %s has no address.", name), fmt.Sprintf("The name of the site %s has an address.", name)
		case v.standing(f.Key):
			continue
		case s.Points == availability.ToElsewhere:
			f.Title = fmt.Sprintf("The site %s points to %s, and to no gateway.", name, some(s.Others))
			f.Cause = "That is right behind a proxy. The colony cannot tell where the proxy sends visitors."
		case len(s.Others) > 0:
			f.Title = fmt.Sprintf("The site %s also points to %s, which no gateway has.", name, some(s.Others))
			f.Do = "If that is of a machine that has left, delete its record: visitors wait for it."
		default:
			continue
		}
		f.Do = cmp.Or(v.providerStep(s), f.Do)
		found = append(found, f)
	}
	v.addSome(availability.NameAlert, "site", found)
	v.missingIPv4()
}

// missingIPv4 is about a cloud that puts only the IPv6 address on the machine. The sites then work
// for whoever has IPv6, and get their certificates.
func (v *hostingView) missingIPv4() {
	var four, six bool
	for _, m := range v.colony.Machines {
		for _, text := range m.Addresses {
			ip, _ := netip.ParseAddr(text)
			four = four || spec.IsPublic(ip) && ip.Is4()
			six = six || spec.IsPublic(ip) && ip.Is6()
		}
	}
	direct := func(s availability.Site) bool { return s.Points == availability.ToGateways && len(s.Others) == 0 }
	if six && !four && slices.ContainsFunc(v.served.Sites, direct) {
		v.add(Finding{Key: availability.SitesAlert + "/no-ipv4", Level: Notice, Shown: true,
			Title: "Visitors from the Internet reach the sites only by IPv6.", Cause: "No gateway knows a public IPv4 address.",
			Do: "If the machines have one, name it: honeyant help sites#addresses"})
	}
}

const awaitRecords = "Wait some minutes: the colony keeps the address records. To see them: honeyant site dns"

// providerStep is the step for a wrong name, or "" if the colony has no DNS provider for the site.
func (v *hostingView) providerStep(s *availability.Site) string {
	_, reports := v.dnsReports()
	if s.Local || len(reports) == 0 {
		return ""
	}
	for _, r := range reports {
		if n := r.Lookup(spec.Site{Name: s.Name}.DNSName()); n != nil && n.Note != nil {
			return sentence(n.Note.Text) + " " + parse.Clean(n.Note.Do)
		}
	}
	return awaitRecords
}

func (v *hostingView) siteUnfound(kind, name string) (keep, drop bool) {
	if kind == availability.SitesAlert {
		unknown := func(s availability.Site) bool {
			return s.State == availability.Unknown && len(inState(&s, availability.Unknown)) > 0
		}
		return slices.ContainsFunc(v.served.Sites, unknown), len(v.served.Sites) == 0
	}
	i := slices.IndexFunc(v.served.Sites, func(s availability.Site) bool { return siteKey(kind, &s) == kind+"/"+name })
	if i < 0 { // a machine's own site is known only from its gateway
		return slices.ContainsFunc(v.colony.Machines, func(m availability.Machine) bool { return m.Unsure() }), true
	}
	s := &v.served.Sites[i]
	keep = len(inState(s, availability.Unknown)) > 0 || kind == availability.NameAlert && s.Points == "" && s.State == availability.Served
	return keep, len(inState(s, availability.Served)) == 0
}
