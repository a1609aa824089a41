package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/job"
)

// jobCommands run long commands as jobs, on the leader.
type jobCommands struct {
	table func() *job.Table // nil unless this node leads
}

func (jc *jobCommands) jobs() (*job.Table, error) {
	if jc != nil && jc.table != nil {
		if t := jc.table(); t != nil {
			return t, nil
		}
	}
	return nil, errNewLeader("")
}

// start runs a job, or joins the running one with that name and key. The name is the command's.
func (jc *jobCommands) start(name, key string, run func(context.Context) (any, error)) (api.Job, error) {
	t, err := jc.jobs()
	if err != nil {
		return api.Job{}, err
	}
	s, joined, err := t.Start(name, key, run)
	if err != nil {
		return api.Job{}, err
	}
	j, err := jobStatus(s)
	j.Joined = joined
	return j, err
}

// starter returns the method that runs m as a job. Calls with equal parameters share one.
func (jc *jobCommands) starter(name string, m api.Method) api.Method {
	return func(ctx context.Context, params json.RawMessage) (any, error) {
		caller := callerOf(ctx)
		own := string(params) // the caller's buffer may be used again
		return jc.start(name, own, func(ctx context.Context) (any, error) { return m(withCaller(ctx, caller), json.RawMessage(own)) })
	}
}

// bindJob makes m start f as a job with a name.
func bindJob[P, R any](jc *jobCommands, m endpoint.Method[P, api.Job], name string, f func(context.Context, P) (R, error)) api.Binding {
	return api.Binding{Name: string(m), Run: jc.starter(name, api.Typed(f))}
}

func (jc *jobCommands) get(_ context.Context, req api.JobRequest) (api.Job, error) {
	t, err := jc.jobs()
	if err != nil {
		return api.Job{}, err
	}
	for _, s := range t.List() {
		if s.ID == req.ID {
			return jobStatus(s)
		}
	}
	return api.Job{}, honeyant.E("node.Command", honeyant.NotExist, "job", nil)
}

func jobStatus(s job.Status) (j api.Job, err error) {
	j = api.Job{ID: s.ID, Name: s.Name, AgeSeconds: time.Since(s.Began).Seconds(), Stage: s.Stage, Done: s.Done, Total: s.Total,
		LeftSeconds: s.Left.Seconds(), Ended: !s.Ended.IsZero()}
	switch {
	case s.Err != nil:
		j.Kind, j.Error = honeyant.KindOf(s.Err), cmp.Or(human.ErrorText(s.Err), "it failed")
	case j.Ended:
		j.Result, err = json.Marshal(s.Result)
	}
	return j, err
}

// asWorkers returns the running jobs as rows of `worker ls`.
func (jc *jobCommands) asWorkers() (list []api.WorkerStatus) {
	t, err := jc.jobs()
	if err != nil {
		return nil
	}
	for _, s := range t.List() {
		if s.Ended.IsZero() {
			one := api.WorkerStatus{Name: s.Name, State: "busy", Progress: s.Stage, ETA: s.Left.Seconds(), PacePercent: 100}
			if s.Total > 0 {
				one.Progress = fmt.Sprintf("%s: %d of %d", s.Stage, s.Done, s.Total)
			}
			list = append(list, one)
		}
	}
	return list
}
