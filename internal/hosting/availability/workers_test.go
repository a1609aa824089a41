package availability

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
)

func TestAVerdictCountsTheWorkers(t *testing.T) {
	for _, c := range []struct {
		state   hosting.WorkerState
		runners int
		want    string
	}{
		{hosting.WorkerRunning, 2, "It survives"},
		{hosting.WorkerRunning, 1, "no other machine could run its worker mail"},
		{hosting.WorkerWaiting, 2, "its worker mail does not run"},
		{hosting.WorkerCrashing, 2, "Its worker mail keeps crashing."},
	} {
		a := Assessment{runners: c.runners}
		v := a.OfApp(App{Workers: []hosting.WorkerStatus{{Name: "mail", State: c.state}}}, Files{CanLose: 1, Certain: true})
		if !strings.Contains(v.Text, c.want) {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}
