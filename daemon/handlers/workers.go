package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"math"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// workerCommands list and steer the background jobs. They run on the leader.
type workerCommands struct {
	log     *slog.Logger
	direct  meta.Doer // this node's own leader
	state   State
	leading Leading
	jobs    *jobCommands
}

func (wc *workerCommands) listWorkers(context.Context, api.None) ([]api.WorkerStatus, error) {
	s, err := jobsOf(wc.leading)
	if err != nil {
		return nil, err
	}
	list := []api.WorkerStatus{}
	for _, w := range s.Workers().List() {
		one := api.WorkerStatus{Name: w.Name, State: w.State.String(), Progress: w.Text, ETA: w.ETA.Seconds(), PacePercent: math.Round(100 / (1 + w.Pace))}
		if w.Total > 0 {
			one.Progress = fmt.Sprintf("%s: %d of %d", w.Text, w.Done, w.Total)
		}
		if w.Failing > 0 { // else it has succeeded since
			one.Error = honeyant.Plain(w.LastErr)
		}
		list = append(list, one)
	}
	return append(list, wc.jobs.asWorkers()...), nil
}

func (wc *workerCommands) scrubNow(ctx context.Context, _ api.None) (api.None, error) {
	s, err := jobsOf(wc.leading)
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, s.ScrubNow(ctx)
}

// jobsOf returns the leader's background jobs, once they run.
func jobsOf(l Leading) (*maintenance.Service, error) {
	s, ok := l.Jobs()
	if !ok {
		return nil, errNewLeader("")
	}
	return s, nil
}
