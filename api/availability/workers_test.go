package availability

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAVerdictCountsTheWorkers(t *testing.T) {
	for _, c := range []struct {
		state   spec.WorkerState
		runners int
		want    string
	}{
		{spec.WorkerRunning, 2, "It survives"},
		{spec.WorkerRunning, 1, "no other machine could run its worker mail"},
		{spec.WorkerWaiting, 2, "its worker mail does not run"},
		{spec.WorkerCrashing, 2, "Its worker mail keeps crashing."},
	} {
		a := Assessment{runners: c.runners}
		v := a.OfApp(App{Workers: []spec.WorkerStatus{{Name: "mail", State: c.state}}}, Files{CanLose: 1, Certain: true})
		if !strings.Contains(v.Text, c.want) {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}
