package handlers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// The settings that hold a job's pause and pace across leaders; its name follows.
const (
	pausedSetting = "worker.paused."
	paceSetting   = "worker.pace."
)

// steer returns the pause and the pace that the operator has set for a job.
func (wc *workerCommands) steer(job worker.Job) (paused bool, pace float64) {
	pace = job.Pace
	if percent, err := strconv.ParseFloat(wc.jobSetting(paceSetting+job.Name), 64); err == nil && validPace(percent) {
		pace = 100/percent - 1
	}
	return wc.paused(job.Name), pace
}

func validPace(percent float64) bool { return percent >= 1 && percent <= 100 }

// jobSetting reads the applied state, so that starting a job needs no quorum.
func (wc *workerCommands) jobSetting(name string) string {
	r, err := meta.Do(context.Background(), applied{wc.state}, &meta.GetSetting{Name: name})
	if err != nil {
		wc.log.Warn("cannot read a job's setting; using the default", "setting", name, "error", err)
		return ""
	}
	return string(r.Value)
}

func (wc *workerCommands) paused(name string) bool { return wc.jobSetting(pausedSetting+name) != "" }

func pausedJobs(jobs []worker.Status) (names []string) {
	for _, w := range jobs {
		if w.State == worker.Paused {
			names = append(names, w.Name)
		}
	}
	return names
}

func (wc *workerCommands) pauseWorker(ctx context.Context, req WorkerRequest) (api.None, error) {
	return wc.setJob(ctx, req.Name, pausedSetting, "1")
}

func (wc *workerCommands) resumeWorker(ctx context.Context, req WorkerRequest) (api.None, error) {
	none, err := wc.setJob(ctx, req.Name, pausedSetting, "")
	if err != nil {
		return none, err
	}
	s, err := jobsOf(wc.leading)
	if err != nil {
		return none, err
	}
	return none, s.Workers().Wake(req.Name)
}

func (wc *workerCommands) paceWorker(ctx context.Context, req WorkerRequest) (api.None, error) {
	if req.Auto {
		return wc.setJob(ctx, req.Name, paceSetting, "")
	}
	if !validPace(req.Percent) {
		return api.None{}, honeyant.E("node.Worker", honeyant.Invalid, req.Name, errors.New("the pace must be between 1% and 100%, or auto"))
	}
	return wc.setJob(ctx, req.Name, paceSetting, fmt.Sprint(req.Percent))
}

// setJob stores one of a job's settings and applies it. An empty value removes it.
func (wc *workerCommands) setJob(ctx context.Context, name, setting, value string) (none api.None, _ error) {
	s, err := jobsOf(wc.leading)
	if err != nil {
		return none, err
	}
	if !slices.ContainsFunc(s.Workers().List(), func(w worker.Status) bool { return w.Name == name }) {
		return none, honeyant.E("node.Worker", honeyant.NotExist, name, errors.New("no such worker; `honeyant worker ls` lists them"))
	}
	if _, err := meta.Do(ctx, wc.direct, &meta.PutSetting{Name: setting + name, Value: []byte(value)}); err != nil {
		return none, err
	}
	if s, err = jobsOf(wc.leading); err != nil { // a new epoch has new jobs
		return none, err
	}
	return none, s.Workers().Reload(name)
}
