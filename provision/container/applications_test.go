package container

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/host/socket"
)

var (
	liveColony = proc.Mount{Minor: 50, Type: colonyType, Point: "/srv/colony", Root: "/"}
	deadColony = proc.Mount{Minor: 49, Type: colonyType, Point: "/d", Root: "/app"}
	barePoint  = proc.Mount{Major: 8, Type: "ext4", Point: "/d", Root: "/srv/colony"}
)

const noSource = "error while creating mount source path '/srv/colony/app'"

// A container's PID is its place in this list, if it has a mount.
var neighbours = []struct {
	name, source, policy, status, failure string
	has                                   proc.Mount
}{
	{"failed", "/srv/colony/app", "unless-stopped", "exited", noSource, proc.Mount{}},
	{"dead", "/srv/colony/app/", "always", "running", "", deadColony},
	{"bare", "/srv/colony", "always", "running", "", barePoint},
	{"once", "/srv/colony/app", "no", "running", "", deadColony},
	{"paused", "/srv/colony/app", "always", "paused", "", deadColony},
	{"above", "/srv", "always", "running", "", deadColony},
	{"emptied", "/srv/colony/gone", "always", "exited", noSource, proc.Mount{}},
	{"well", "/srv/colony/app", "always", "running", "", liveColony},
	{"stopped", "/srv/colony/app", "unless-stopped", "exited", "", proc.Mount{}},
	{"port", "/srv/colony/app", "always", "exited", "port is already allocated", proc.Mount{}},
	{"other", "/srv/colony/app", "always", "exited", "bind source path does not exist: /srv/colony2", proc.Mount{}},
	{"manual", "/srv/colony/gone", "no", "exited", noSource, proc.Mount{}},
	{"beside", "/srv/colony2", "always", "running", "", deadColony},
	{"linked", "/srv/colony/app", "always", "running", "", proc.Mount{Major: 8, Root: "/elsewhere"}},
}

// fakeEngine serves the neighbours, as exited if stopped says so. calls returns the new starts.
func fakeEngine(t *testing.T, stopped *atomic.Bool) (_ engine, calls func() []string) {
	mux := http.NewServeMux()
	var list []string
	for pid, n := range neighbours {
		if n.has == (proc.Mount{}) {
			pid = 0
		}
		list = append(list, fmt.Sprintf(`{"Id":%q,"Mounts":[{"Type":"bind","Source":%q}]}`, n.name, n.source))
		mux.HandleFunc("GET /containers/"+n.name+"/json", func(w http.ResponseWriter, _ *http.Request) {
			status, pid := n.status, pid
			if stopped.Load() {
				status, pid = "exited", 0
			}
			fmt.Fprintf(w, `{"Name":"/%s","State":{"Status":%q,"Pid":%d,"Error":%q},"HostConfig":{"RestartPolicy":{"Name":%q}}}`, n.name, status, pid, n.failure, n.policy)
		})
	}
	mux.HandleFunc("GET /containers/json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "[%s]", strings.Join(list, ",")) })
	var mu sync.Mutex
	var seen []string
	mux.HandleFunc("POST /containers/{id}/{verb}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, r.PathValue("verb")+" "+r.PathValue("id"))
	})
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	must(t, err)
	server := &http.Server{Handler: mux}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return engine{socket.New(path, socket.Options{})}, func() []string {
		mu.Lock()
		defer mu.Unlock()
		all := slices.Sorted(slices.Values(seen))
		seen = nil
		return all
	}
}

func TestOnlyContainersThatLackTheMountAreStarted(t *testing.T) {
	api, calls := fakeEngine(t, new(atomic.Bool))
	var found []alerts.Finding
	var outage error = honeyant.E("stat", honeyant.Unavailable, "", nil)
	r := reviver{
		engine: api, log: quiet, tried: map[string]bool{}, tell: func(f []alerts.Finding) { found = f },
		mountsOf: func(pid int) ([]proc.Mount, error) { return []proc.Mount{neighbours[pid].has}, nil },
		stat: func(_ context.Context, path string) error {
			if path == "/gone" {
				return honeyant.E("stat", honeyant.NotExist, path, nil)
			}
			return outage
		},
	}
	round := func(want string) {
		t.Helper()
		r.revive(t.Context(), liveColony)
		if got := strings.Join(calls(), ", "); got != want {
			t.Errorf("calls: %q; want %q", got, want)
		}
	}
	round("")
	outage = nil
	round("restart bare, restart dead, start failed")
	round("start failed")

	var named []string
	for _, f := range found {
		named = append(named, strings.TrimPrefix(f.Key, "container/"))
	}
	if got := strings.Join(named, " "); got != "failed dead bare once paused above emptied manual" {
		t.Fatalf("status names %s", got)
	}
	if found[3].Do != "Run: docker restart once" || !strings.HasPrefix(found[6].Do, "/srv/colony/gone does not exist") {
		t.Errorf("the advice: %q and %q", found[3].Do, found[6].Do)
	}
	if found[7].Do != found[6].Do {
		t.Errorf("the advice leads to a start on an empty directory: %q", found[7].Do)
	}
	if v := alerts.Sum(found, alerts.Spare{}); v.Health != "critical" {
		t.Errorf("%s: %s", v.Health, v.Headline)
	}
}

func TestAContainerThatItsOwnerStopsMeanwhileStaysStopped(t *testing.T) {
	var stopped atomic.Bool
	api, calls := fakeEngine(t, &stopped)
	r := reviver{
		engine: api, log: quiet, tried: map[string]bool{}, tell: func([]alerts.Finding) {},
		mountsOf: func(pid int) ([]proc.Mount, error) { return []proc.Mount{neighbours[pid].has}, nil },
		stat: func(context.Context, string) error {
			stopped.Store(true)
			return nil
		},
	}
	r.revive(t.Context(), liveColony)
	if got := strings.Join(calls(), ", "); strings.Contains(got, "restart") {
		t.Errorf("calls: %s", got)
	}
}

func TestStatusTellsOfAnEngineThatDoesNotAnswer(t *testing.T) {
	var found []alerts.Finding
	r := reviver{
		engine: engine{socket.New(filepath.Join(t.TempDir(), "none"), socket.Options{})},
		log:    quiet, tell: func(f []alerts.Finding) { found = f },
	}
	r.revive(t.Context(), liveColony)
	if len(found) != 1 || !strings.Contains(found[0].Title, "cannot look for containers") {
		t.Errorf("findings: %v", found)
	}
}

func TestOnlyTheImageOutsideKubernetesLooksAfterApplications(t *testing.T) {
	s := &Settings{Held: true, mount: liveColony.Point}
	for _, c := range []struct {
		image, kubernetes string
		want              bool
	}{{"", "", false}, {"yes", "", true}, {"yes", "10.0.0.1", false}} {
		t.Setenv("HONEYANT_IMAGE", c.image)
		t.Setenv("KUBERNETES_SERVICE_HOST", c.kubernetes)
		if s.besideApplications() != c.want {
			t.Errorf("%+v", c)
		}
	}
}
