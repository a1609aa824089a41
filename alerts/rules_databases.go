// An application that has used up its share of a database server fails, while that server is well.
//
// Invariant: a finding names the application that is the cause.

package alerts

import (
	"fmt"

	"github.com/honeyant/honeyant/internal/hosting/availability"
	"github.com/honeyant/honeyant/internal/ui/typed"
)

func (v *hostingView) databaseShares() {
	var found []Finding
	for _, m := range v.colony.Machines {
		for _, service := range m.Report.Services {
			for _, r := range service.Refused {
				app, what := typed.Clean(r.App), typed.Clean(r.What)
				found = append(found, Finding{Key: availability.ShareAlert + "/" + app + "/" + what, Level: Warning, Effect: Failing, Hold: hostingHold, Repeat: day,
					Title: fmt.Sprintf("The database of %s refuses further %s.", app, what),
					Over:  fmt.Sprintf("The database of %s takes %s again.", app, what),
					Cause: sentence(r.Text), Do: typed.Clean(r.Do)})
			}
		}
	}
	v.addSome(availability.ShareAlert, "database", found)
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
