// This file adds an application's workers to its verdict. The application survives a failure only
// if each worker runs and could move.

package availability

import (
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

func (c *Colony) runners() (count int) {
	for _, m := range c.Machines {
		if m.Fit && m.Report.Allowed.Services {
			count++
		}
	}
	return count
}

// workerParts puts those that crash first. A command's workers move with its service.
func (a *Assessment) workerParts(app *App) (parts []part) {
	for _, w := range app.Workers {
		name, logs := "its worker "+w.Name, "See: honeyant app logs "+app.Name
		switch {
		case w.State == spec.WorkerCrashing:
			parts = slices.Insert(parts, 0, part{state: Served, fault: true, why: "Its worker " + w.Name + " keeps crashing.", do: logs})
		case w.State != spec.WorkerRunning:
			parts = append(parts, part{state: Served, why: name + " does not run now", do: "See: honeyant app ls " + app.Name})
		case app.Service == "":
			parts = append(parts, part{state: Served, canLose: max(a.runners-1, 0), why: "no other machine could run " + name,
				do: "Run on another machine: honeyant node allow services"})
		}
	}
	return parts
}
