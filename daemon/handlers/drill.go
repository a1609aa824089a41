package handlers

import (
	"context"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/drill"
)

// lastDrill returns how the drills stand, for status and for the alerts.
func (bc *backupCommands) lastDrill(ctx context.Context) (_ *api.DrillStatus, facts alerts.Drill, _ error) {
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
