package agent

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

func TestTheServiceFollowsTheConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var ran []string
		var answer *spec.Problem
		reporter := spec.NewReporter()
		k := GatewayUnit{Reporter: reporter}
		k.Mounts = func() api.MountsStatus { return api.MountsStatus{Missing: []api.MissingMount{{Path: "/srv/c"}}} }
		k.Run = func(_ context.Context, args ...string) *spec.Problem {
			mu.Lock()
			defer mu.Unlock()
			ran = append(ran, strings.Join(args, " "))
			return answer
		}
		// after lets 20 s pass, in which the program answers so.
		after := func(says *spec.Problem, wantRan string, wantProblem *spec.Problem) {
			t.Helper()
			time.Sleep(20 * time.Second)
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if got := strings.Join(ran, ", "); !strings.HasPrefix(got, wantRan) || wantRan == "" && got != "" || reporter.Report().GatewayProblem != wantProblem {
				t.Fatalf("it ran %q, want %q; the problem is %v", got, wantRan, reporter.Report().GatewayProblem)
			}
			ran, answer = nil, says
		}
		missing, stopped := &spec.Problem{Text: "missing"}, &spec.Problem{Text: "stopped"}
		go k.Keep(t.Context())
		after(missing, "", nil)
		reporter.SetAllowed(spec.AllowedRoles{Sites: true})
		after(nil, "on /srv/c, on /srv/c", missing)
		reporter.SetGateway(spec.GatewayReport{})
		after(stopped, "on /srv/c", nil)
		after(nil, "why", stopped) // and no start
		reporter.SetGateway(spec.GatewayReport{})
		after(nil, "", nil)
		reporter.SetAllowed(spec.AllowedRoles{})
		after(nil, "off", nil)
		after(nil, "", nil)
	})
}

func TestANodeInAnotherDirectoryTouchesNoService(t *testing.T) {
	t.Setenv("HONEYANT_IMAGE", "")
	k := NewGatewayUnit(t.TempDir(), nil, nil)
	if k.WasOn || k.Run(t.Context(), "on") != nil || !strings.Contains(k.Run(t.Context(), "why").Do, "--colony") {
		t.Errorf("%+v", k.Run(t.Context(), "why"))
	}
}
