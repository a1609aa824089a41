// This file has what the alert rules for sites and services share, so that restarts and mass
// failures do not flood a person. Such an alert ends only when its site or service was seen to
// work.

package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

const (
	// hostingHold outlasts a fail-over, and the probe that finds the site well again.
	hostingHold = time.Minute
	// factsLife is how long a machine's report counts. The watcher asks every lookEvery.
	factsLife = 30 * time.Second
	// mostOfAKind bounds the alerts of one kind. One more counts the rest.
	mostOfAKind = 8
	// mostNamed bounds the sites or machines that one sentence names.
	mostNamed = 3
)

// Availability assesses the sites and services by the machines' newest facts.
func (s *Snapshot) Availability() availability.Assessment { return s.hosting().Assess() }

func (s *Snapshot) hosting() *availability.Colony {
	c := s.Hosting
	c.Machines = slices.Clone(c.Machines)
	for i := range c.Machines {
		to := &c.Machines[i]
		at := slices.IndexFunc(s.Machines, func(m Machine) bool { return m.ID.String() == to.ID })
		if at < 0 {
			continue
		}
		m := &s.Machines[at]
		to.Fit = to.Up && m.Silent == 0 && !m.Verdict.Unfit()
		f := m.Facts
		if m.Latest != nil {
			f = m.Latest
		}
		if !to.Up || f == nil || s.Now.Sub(f.Told) > factsLife {
			continue
		}
		to.Heard, to.Report, to.Uptime, to.Clock = true, spec.Report{}, f.Uptime, cmp.Or(f.Clock, s.Now)
		if f.Memory > 0 {
			to.FreeMemory = max(1, f.Memory-f.MemoryUsed)
		}
		if f.Hosting != nil {
			to.Report = *f.Hosting
		}
	}
	return &c
}

// hostingView is what the rules for sites and services share.
type hostingView struct {
	*view
	colony *availability.Colony
	served availability.Assessment
}

func newHostingView(v *view) *hostingView {
	colony := v.hosting()
	return &hostingView{view: v, colony: colony, served: colony.Assess()}
}

// judge is about sites, gateways and services.
func (v *hostingView) judge(standing []string) {
	if v.colony.Damage != "" {
		v.add(Finding{Key: "definitions", Level: Warning, Effect: Failing, Repeat: day, Over: "All sites and services can be read again.",
			Title: "The definition of a site or service cannot be read.", Cause: sentence(v.colony.Damage),
			Do: "Add that site or service again, or remove it: honeyant help sites"})
	}
	from := len(v.found)
	v.changes()
	v.gateways()
	v.sites()
	v.certificates()
	v.names()
	v.dnsProvider()
	v.shortages()
	v.runners()
	v.servingCopies()
	v.faults()
	v.spares()
	v.databaseShares()
	v.removedServers()
	v.forwarding()
	v.scheduledJobs()
	v.workers()
	found := v.found[from:]
	for _, key := range standing {
		if availability.IsAlert(key) && !slices.ContainsFunc(found, func(f Finding) bool { return f.Key == key }) {
			v.unfound(key)
		}
	}
}

// unfound keeps or drops an alert that no rule has found again, unless it is over.
func (v *hostingView) unfound(key string) {
	kind, name, _ := strings.Cut(key, "/")
	var keep, drop bool
	switch {
	case kind == availability.SettingsAlert: // the board's problems have a rule of their own
	case v.colony.Damage != "":
		keep = true
	case name == restName, kind == availability.ChangeAlert, kind == availability.ShortageAlert:
		drop = true
	case kind == availability.JobAlert:
		drop = v.isJobGone(name)
	case kind == availability.WorkerAlert:
		drop = !v.hasWorker(name)
	case kind == availability.DatabaseAlert:
		drop = !slices.ContainsFunc(v.colony.Apps, func(a availability.App) bool { return a.Name == name })
	case kind == availability.ServingAlert:
		keep, drop = v.servingUnfound(name)
	case kind == availability.ShareAlert:
		keep = v.shareUnfound()
	case kind == availability.DNSAlert:
		keep, drop = v.dnsUnfound()
	case kind == availability.RunnerAlert, kind == availability.StandbyAlert, kind == availability.SpareAlert, kind == availability.FaultAlert:
		keep, drop = v.serviceUnfound(kind, name)
	case kind == availability.GatewayAlert, kind == availability.ForwardingAlert:
		keep, drop = v.machineUnfound(kind, name)
	default:
		keep, drop = v.siteUnfound(kind, name)
	}
	if keep || drop {
		v.add(Finding{Key: key, Keep: keep, Drop: !keep})
	}
}

func (v *hostingView) machineUnfound(kind, id string) (keep, drop bool) {
	i := slices.IndexFunc(v.colony.Machines, func(m availability.Machine) bool { return m.ID == id })
	if i < 0 {
		return false, true
	}
	m := &v.colony.Machines[i]
	return m.Unsure(), !m.Up || kind == availability.GatewayAlert && m.Report.Gateway == nil
}

// failsIf gives a finding its effect once it is sure. Until then, status does not list it.
func (v *hostingView) failsIf(f *Finding, sure bool) {
	if sure || v.standing(f.Key) {
		f.Effect = Failing
	}
}

// restName is the object of the alert that counts the rest of a kind.
const restName = "(more)"

// addSome adds the first findings of a kind. Those that stand keep their place.
func (v *hostingView) addSome(kind, what string, all []Finding) {
	var rest []Finding
	room := mostOfAKind
	for _, f := range all {
		if v.standing(f.Key) {
			room--
		}
	}
	for _, f := range all {
		switch {
		case v.standing(f.Key):
			v.add(f)
		case room > 0:
			room--
			v.add(f)
		default:
			rest = append(rest, f)
		}
	}
	if len(rest) == 0 {
		return
	}
	f := rest[0]
	f.Key, f.Over = kind+"/"+restName, ""
	if len(rest) > 1 {
		f.Title += fmt.Sprintf(" %s such a problem too.", plural(uint64(len(rest)-1), "Another "+what+" has", fmt.Sprintf("%d other %ss have", len(rest)-1, what)))
	}
	f.Shown = !slices.ContainsFunc(rest, func(f Finding) bool { return !f.Shown })
	v.add(f)
}

// some names the first of a list, and counts the others.
func some(names []string) string {
	if more := len(names) - mostNamed; more > 1 {
		names = append(slices.Clone(names[:mostNamed]), fmt.Sprintf("%d others", more))
	}
	return parse.Clean(and(names))
}

// sentence makes one of what a machine has said.
func sentence(text string) string {
	text = strings.TrimSpace(parse.Clean(text))
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

// onMachine says where a cause lies, or a step is to be taken.
func onMachine(m *availability.Machine, text string) string {
	return "On " + m.String() + ": " + parse.Clean(strings.TrimPrefix(text, "Run there: "))
}
