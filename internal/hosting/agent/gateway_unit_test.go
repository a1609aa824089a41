package agent

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/hosting"
)

func TestTheServiceFollowsTheConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var ran []string
		var answer *hosting.Problem
		reporter := hosting.NewReporter()
		k := GatewayUnit{Reporter: reporter}
		k.Mounts = func() admin.MountsStatus { return admin.MountsStatus{Missing: []admin.MissingMount{{Path: "/srv/c"}}} }
		k.Run = func(_ context.Context, args ...string) *hosting.Problem {
			mu.Lock()
			defer mu.Unlock()
			ran = append(ran, strings.Join(args, " "))
			return answer
		}
		// after lets 20 s pass, in which the program answers so.
		after := func(says *hosting.Problem, wantRan string, wantProblem *hosting.Problem) {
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
		missing, stopped := &hosting.Problem{Text: "missing"}, &hosting.Problem{Text: "stopped"}
		go k.Keep(t.Context())
		after(missing, "", nil)
		reporter.SetConsent(hosting.Consent{Sites: true})
		after(nil, "on /srv/c, on /srv/c", missing)
		reporter.SetGateway(hosting.GatewayReport{})
		after(stopped, "on /srv/c", nil)
		after(nil, "why", stopped) // and no start
		reporter.SetGateway(hosting.GatewayReport{})
		after(nil, "", nil)
		reporter.SetConsent(hosting.Consent{})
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
