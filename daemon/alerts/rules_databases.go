// This file names the applications that have used up their share of a database server, or whose
// server was removed.

package alerts

import (
	"fmt"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) databaseShares() {
	var found []Finding
	for _, m := range v.colony.Machines {
		for _, service := range m.Report.Services {
			for _, r := range service.Refused {
				app, what := parse.Clean(r.App), parse.Clean(r.What)
				found = append(found, Finding{Key: availability.ShareAlert + "/" + app + "/" + what, Level: Warning, Effect: Failing, Hold: hostingHold, Repeat: day,
					Title: fmt.Sprintf("The database of %s refuses further %s.", app, what),
					Over:  fmt.Sprintf("The database of %s takes %s again.", app, what),
					Cause: sentence(r.Text), Do: parse.Clean(r.Do)})
			}
		}
	}
	v.addSome(availability.ShareAlert, "database", found)
}

func (v *hostingView) removedServers() {
	var found []Finding
	for _, app := range v.colony.Apps {
		if v.served.LacksServer(&app) {
			name := parse.Clean(app.Name)
			found = append(found, Finding{Key: availability.DatabaseAlert + "/" + name, Level: Warning, Effect: Failing, Hold: hostingHold, Repeat: day,
				Title: "The database of " + name + " has no server.", Over: "The database of " + name + " has a server again.",
				Cause: "The service in " + parse.Clean(app.Database) + " was removed.", Do: parse.Clean(app.AddServer())})
		}
	}
	v.addSome(availability.DatabaseAlert, "database", found)
}

// shareUnfound waits for a server that starts, or whose machine is silent.
func (v *hostingView) shareUnfound() (keep bool) {
	for _, s := range v.served.Services {
		if s.State == availability.Starting || s.State == availability.Unknown {
			return true
		}
	}
	return !v.colony.Settled
}
