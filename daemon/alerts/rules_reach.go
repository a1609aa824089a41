// This file raises alerts when a daemon cannot forward connections, or the DNS provider refuses
// changes. The rules only repeat what a machine has just reported.

package alerts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/parse"
)

// forwarding is about daemons that cannot pass connections on to the services.
func (v *hostingView) forwarding() {
	for i := range v.colony.Machines {
		m := &v.colony.Machines[i]
		var causes []string
		all := slices.Concat(m.Report.Forwarding, v.unreachedFrom(m))
		for _, text := range all[:min(len(all), mostNamed)] {
			causes = append(causes, sentence(text))
		}
		if len(causes) > 0 {
			v.add(Finding{Key: availability.ForwardingAlert + "/" + m.ID, Level: Warning, Effect: Failing, Hold: hostingHold, Repeat: day,
				Title: fmt.Sprintf("%s cannot forward connections to a service.", m), Over: fmt.Sprintf("%s forwards connections again.", m),
				Cause: strings.Join(causes, " "), Do: fmt.Sprintf("Mend that on %s. Its log has more: %s", m, howto.Log(m.String()))})
		}
	}
}

// unreachedFrom describes the services that work, and from which a machine is cut off.
func (v *hostingView) unreachedFrom(m *availability.Machine) (texts []string) {
	for _, s := range v.served.Services {
		for _, l := range s.Unreached {
			if l.Machine == m {
				texts = append(texts, fmt.Sprintf("Its applications do not reach the service in %s, because %s. "+
					"Check the firewalls and the route between the two.", s.Name, l.Problems[0].Text))
			}
		}
	}
	return texts
}

// dnsReports returns the machines whose gateway knows of a DNS provider.
func (v *hostingView) dnsReports() (machines []*availability.Machine, reports []*spec.DNSReport) {
	for i := range v.colony.Machines {
		if m := &v.colony.Machines[i]; m.Report.Gateway != nil && m.Report.Gateway.DNS != nil {
			machines, reports = append(machines, m), append(reports, m.Report.Gateway.DNS)
		}
	}
	return machines, reports
}

// dnsProvider is about address records that no gateway can change. One that can is enough.
func (v *hostingView) dnsProvider() {
	machines, reports := v.dnsReports()
	i := slices.IndexFunc(reports, func(r *spec.DNSReport) bool { return r.Problem != nil })
	if i < 0 || slices.ContainsFunc(reports, changesRecords) {
		return
	}
	f := Finding{Key: availability.DNSAlert + "/provider", Level: Warning, Hold: hostingHold, Repeat: day, atOnce: true,
		Title: "The colony cannot keep its sites' address records up to date.", Over: "The colony keeps its sites' address records again.",
		Cause: onMachine(machines[i], sentence(reports[i].Problem.Text)), Do: "Check the provider and its key: honeyant help dns"}
	if do := reports[i].Problem.Do; do != "" {
		f.Do = parse.Clean(do)
	}
	v.add(f)
}

func changesRecords(r *spec.DNSReport) bool { return r.Asked && r.Problem == nil }

func (v *hostingView) dnsUnfound() (keep, drop bool) {
	_, reports := v.dnsReports()
	if slices.ContainsFunc(reports, changesRecords) {
		return false, false
	}
	return len(reports) > 0 || slices.ContainsFunc(v.colony.Machines, func(m availability.Machine) bool { return m.Unsure() }), true
}
