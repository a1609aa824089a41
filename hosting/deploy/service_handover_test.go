package deploy

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api"
)

func TestHandOverWaitsAsLongAsTheStopTakes(t *testing.T) {
	old := api.ServiceStatus{Path: "/app", State: "running", Node: "n1", Epoch: 1}
	exits := []api.ServiceProblem{{Kind: "exits", Epoch: 4, Text: "It has exited."}}
	for want, then := range map[string]api.ServiceStatus{
		"":                  {State: "running", Node: "n2", Epoch: 2},
		"does not run on":   {State: "waiting"},
		"It has exited.":    {State: "waiting", Problems: exits},
		"did not keep it; ": {State: "running", Node: "n1", Epoch: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := HandOver(t.Context(), func(_ context.Context, method string, _, result any) error {
				now := then
				if time.Since(began) < 10*time.Minute {
					now = old
					now.State = "stopping"
				}
				if method == "service.ls" {
					*result.(*[]api.ServiceStatus) = []api.ServiceStatus{now}
				}
				return nil
			}, old, "")
			if time.Since(began) < 10*time.Minute || (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("after %s: %v; want %q", time.Since(began), err, want)
			}
		})
	}
}

func TestAnEarlierKillIsNotTheHandOvers(t *testing.T) {
	kill := func(epoch uint64, at int64) api.ServiceStatus {
		return api.ServiceStatus{Epoch: 5, Problems: []api.ServiceProblem{{Kind: "killed", Epoch: epoch, At: time.Unix(at, 0)}}}
	}
	old := kill(5, 1)
	for i, now := range []api.ServiceStatus{kill(5, 2), old, kill(4, 3)} {
		if got := NewProblem(&old, &now, "killed"); (got != nil) != (i == 0) {
			t.Errorf("%+v: %+v", now, got)
		}
	}
}
