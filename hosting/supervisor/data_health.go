// This file watches the health of a project's containers, since the port may answer while a worker
// crashes. A failed check changes no report.

package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/wait"
)

// For eagerSpan after a start, a deploy waits for the looks at the containers.
const eagerPace, eagerSpan = time.Second, 30 * time.Second

func (r *run) watchHealth(ctx context.Context) {
	health := ownProject(&r.data.Service).Health(r.started)
	health.IgnoresChecks = r.known().InPlace
	began := time.Now()
	for pace := eagerPace; wait.For(ctx, pace) == nil; {
		found, err := health.Look(ctx)
		if err == nil {
			r.learn(func(f *facts) { f.condition = found })
		}
		if time.Since(began) > eagerSpan {
			pace = checkPace
		}
	}
}

func describeHealth(report *spec.ServiceReport, app string, found compose.Condition) {
	report.Warming = report.Warming || found.Warming
	for _, f := range found.Faults {
		p := spec.Problem{Text: fmt.Sprintf("The container %s %s.", f.Service, f.Text), Do: "Read its log: " + spec.LogCommand(app, "")}
		if f.Unhealthy {
			p.Do += ". If the check itself is wrong, mend or disable its healthcheck"
		}
		report.Faults = append(report.Faults, p)
	}
}
