package commands

import (
	"context"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/node/internal/drill"
)

// lastDrill returns how the drills stand, for status and for the alerts.
func (bc *backupCommands) lastDrill(ctx context.Context) (_ *admin.DrillStatus, facts alerts.Drill, _ error) {
	r, err := drill.Load(ctx, applied{bc.state})
	facts = alerts.Drill{At: r.At, Tries: r.Tries, Since: r.Since}
	for _, p := range r.Problems {
		if text := "From " + p.Source + ": " + p.Text + "."; p.Failed {
			facts.Failed = append(facts.Failed, text)
		} else {
			facts.Unchecked = append(facts.Unchecked, text)
		}
	}
	return r.Status(), facts, err
}
