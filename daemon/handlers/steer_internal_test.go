package handlers

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

func TestJobsFollowTheirSettings(t *testing.T) {
	withRig(t, func(r *rig) {
		wc := &workerCommands{log: discard, state: r}
		for name, value := range map[string]string{pausedSetting + "scrub": "1", paceSetting + "heal": "25", paceSetting + "scrub": "0"} {
			r.ok(r.direct.Do(r.ctx, &meta.PutSetting{Name: name, Value: []byte(value)}))
		}
		if paused, pace := wc.steer(worker.Job{Name: "heal", Pace: 9}); paused || pace != 3 {
			r.t.Errorf("heal: paused %v, pace %v", paused, pace)
		}
		if paused, pace := wc.steer(worker.Job{Name: "scrub", Pace: 9}); !paused || pace != 9 {
			r.t.Errorf("scrub, with an impossible pace: paused %v, pace %v", paused, pace)
		}
		_, err := wc.paceWorker(r.ctx, WorkerRequest{Name: "heal", Percent: 101})
		wantError(r.t, err, honeyant.Invalid, "between 1% and 100%")
	})
}
