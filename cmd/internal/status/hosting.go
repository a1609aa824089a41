// This file prints one line for each application and site. Those that need attention come first,
// and a long list ends with a count.

package status

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

// statusApps is how many applications status lists.
const statusApps = 10

// Apps prints a line for each application.
func Apps(w io.Writer, all availability.Overview) {
	shown := all.Shown[:min(len(all.Shown), statusApps)]
	for _, a := range shown {
		text := fmt.Sprintf("%s: %s, release %d on %s", a.Name, a.State, a.Live, cmp.Or(strings.Join(a.Machines, ", "), "no machine"))
		v := all.Verdicts[a.Name]
		if v != nil && v.Copies != nil {
			text = fmt.Sprintf("%s: %s, release %d; %s", a.Name, a.State, cmp.Or(v.Copies.Release, a.Live), v.Copies.Text)
		}
		for _, j := range a.Jobs {
			if run := j.Trouble(); run != nil {
				text += fmt.Sprintf("; job %s %s", j.Name, run.Result)
			}
		}
		if v != nil {
			text += ". " + v.Text
		}
		console.Line(w, "app", "%s", command.Clean(text))
	}
	if more := len(all.Shown) + all.More - len(shown); more > 0 {
		console.Line(w, "", "and %d more (honeyant app ls)", more)
	}
}

// statusSites is how many sites status lists.
const statusSites = 10

// gatewayWords precede the machines on which a site is in a state.
var gatewayWords = []struct {
	state availability.State
	words string
}{
	{availability.Served, "served by"}, {unnamed, "not in DNS:"}, {availability.Starting, "starting on"}, {availability.Failing, "fails on"},
	{availability.NoCertificate, "no certificate on"}, {availability.Stopped, "no gateway on"}, {availability.Down, "machine down:"},
	{availability.Unknown, "no report from"},
}

// unnamed stands for a gateway that serves a site whose name does not point to it.
const unnamed availability.State = "unnamed"

// Sites prints a line for each site.
func Sites(w io.Writer, s *api.Status) {
	shown := s.Sites[:min(len(s.Sites), statusSites)]
	for _, site := range shown {
		console.Line(w, "site", "%s: %s", command.Clean(site.Name), command.Clean(gatewaysText(&site)))
	}
	if more := s.Availability.Sites.Total - len(shown); more > 0 && len(shown) > 0 {
		console.Line(w, "", "and %d more (honeyant site ls)", more)
	}
}

func gatewaysText(site *availability.Site) string {
	machines := map[availability.State][]string{}
	for _, g := range site.Gateways {
		state := g.State
		if state == availability.Served && g.Unnamed {
			state = unnamed
		}
		machines[state] = append(machines[state], g.Name)
	}
	var parts []string
	switch {
	case site.State == availability.Down, site.State == availability.Starting:
		parts = append(parts, string(site.State))
	case site.Points == availability.ToNowhere, site.Points == availability.ToElsewhere:
		parts = append(parts, "its name points "+site.Points)
	}
	for _, one := range gatewayWords {
		if names := machines[one.state]; len(names) > 0 {
			parts = append(parts, one.words+" "+strings.Join(names, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
