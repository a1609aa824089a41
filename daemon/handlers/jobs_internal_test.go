package handlers

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
)

func TestAJobOutlivesItsCallThroughTheRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := job.NewTable(t.Context())
		jobs := &jobCommands{table: func() *job.Table { return table }}
		leader := relayOf(1, 1, nil)
		leader.methods["job.get"] = api.Typed(jobs.get)
		leader.methods["sleep.start"] = jobs.starter("sleep", api.Typed(func(ctx context.Context, hours int) (int, error) {
			if hours < 0 {
				return 0, honeyant.E("", honeyant.Invalid, "", errors.New("no such time"))
			}
			job.Tell(ctx, "sleeping", 1, 2)
			select {
			case <-ctx.Done():
			case <-time.After(time.Duration(hours) * time.Hour):
			}
			return hours, ctx.Err()
		}))
		ask := func(name string, params any) (j api.Job, err error) {
			ctx, cancel := context.WithTimeout(t.Context(), api.CallDeadline)
			defer cancel()
			err = relayOf(2, 1, leader).ask(ctx, name, params, &j)
			return j, err
		}
		short, _ := ask("sleep.start", 2)
		long, _ := ask("sleep.start", 9)
		time.Sleep(time.Hour)
		bad, _ := ask("sleep.start", -1)
		synctest.Wait()
		if j, err := ask("sleep.start", 2); err != nil || !j.Joined || j.ID != short.ID || j.Stage != "sleeping" || j.Ended {
			t.Errorf("the second call: %+v, %v", j, err)
		}
		if rows := jobs.asWorkers(); len(rows) != 2 || rows[0].Progress != "sleeping: 1 of 2" {
			t.Errorf("worker ls: %+v", rows)
		}
		bad, _ = ask("job.get", api.JobRequest{ID: bad.ID})
		wantError(t, bad.Outcome(nil), honeyant.Invalid, "no such time")
		time.Sleep(time.Hour + time.Minute)
		hours := 0
		if j, err := ask("job.get", api.JobRequest{ID: short.ID}); err != nil || !j.Ended || j.Outcome(&hours) != nil || hours != 2 {
			t.Errorf("the end: %+v, %v", j, err)
		}
		table.Close()
		_, err := ask("job.get", api.JobRequest{ID: long.ID})
		wantError(t, err, honeyant.NotExist, "")
	})
}
