// This file raises one alert for each worker that has stopped. The message that it is over is sent
// only when the worker runs again.

package alerts

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) workers() {
	var all []Finding
	for _, app := range v.colony.Apps {
		for _, w := range app.Workers {
			if w.State != spec.WorkerRunning {
				all = append(all, workerTrouble(&w))
			}
		}
	}
	v.addSome(availability.WorkerAlert, "worker", all)
}

// workerTrouble holds a wait back for as long as a slow start or a migration may take.
func workerTrouble(w *spec.WorkerStatus) Finding {
	name := parse.Clean("The " + w.Words())
	f := Finding{Key: availability.WorkerAlert + "/" + w.App + "/" + w.Name, Level: Warning, Repeat: day, Over: name + " runs again.",
		Do: parse.Clean(strings.TrimSpace(w.Why.Do + " Read its output: honeyant app logs " + w.App))}
	if w.State == spec.WorkerCrashing {
		f.Title, f.Effect = name+" keeps crashing.", Failing
		f.Cause = fmt.Sprintf("It has ended %d times in a row. %s", w.Crashes, sentence(w.Why.Text))
		return f
	}
	f.Title, f.Hold = name+" does not run.", spec.RunLate
	f.Cause = cmp.Or(sentence(w.Why.Text), "It waits for its application to run, or for a machine that allows services.")
	return f
}

// hasWorker reports whether a live release has the worker APP/NAME.
func (v *hostingView) hasWorker(name string) bool {
	for _, app := range v.colony.Apps {
		for _, w := range app.Workers {
			if w.App+"/"+w.Name == name {
				return true
			}
		}
	}
	return false
}
