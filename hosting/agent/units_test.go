package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

// rig is a machine with a systemd that notes the starts and stops.
type rig struct {
	t        *testing.T
	dir      string
	colony   registry.Client
	reporter *spec.Reporter
	keeper   *Units

	unmounted atomic.Bool

	mu    sync.Mutex
	calls []string
	state string // of all units
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, dir: t.TempDir(), colony: registrytest.New(), state: "inactive"}
	r.define("/db", true)
	return r
}

// start runs a daemon.
func (r *rig) start(colony registry.Client, allowed, systemd bool) (stop func()) {
	r.reporter = spec.NewReporter()
	r.reporter.SetAllowed(spec.AllowedRoles{Services: allowed})
	var d *Systemd
	if systemd {
		d = &Systemd{Dir: r.dir, Program: "/bin/honeyant", Systemctl: r.systemctl}
	}
	r.keeper = NewUnits(r.reporter, d, r.mount, slog.New(slog.DiscardHandler))
	ctx, stop := context.WithCancel(r.t.Context())
	go r.keeper.Run(ctx, colony)
	return stop
}

func (r *rig) mount() string {
	if r.unmounted.Load() {
		return ""
	}
	return "/srv/my-colony"
}

func (r *rig) systemctl(_ context.Context, args ...string) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	call := args[0] + " " + strings.TrimSuffix(strings.TrimPrefix(args[len(args)-1], spec.UnitPrefix), ".service")
	if (args[0] == "start" || args[0] == "stop") && (len(r.calls) == 0 || r.calls[len(r.calls)-1] != call || args[0] == "start") {
		r.calls = append(r.calls, call)
	}
	return r.state, nil
}

func (r *rig) setState(state string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state = state
}

func (r *rig) define(path string, present bool) {
	value, _ := json.Marshal(spec.Service{Path: path})
	if !present {
		value = nil
	}
	if err := r.colony.Put(r.t.Context(), spec.ServiceKey(path), value); err != nil {
		r.t.Fatal(err)
	}
}

// expect checks the calls since the last time, and the number of unit files.
func (r *rig) expect(calls string, files int) {
	r.t.Helper()
	time.Sleep(3 * keepPace)
	r.mu.Lock()
	defer r.mu.Unlock()
	found, _ := filepath.Glob(r.dir + "/*")
	if got := strings.Join(r.calls, ", "); got != calls || len(found) != files {
		r.t.Fatalf("calls %q and files %q; want %q and %d", got, found, calls, files)
	}
	r.calls = nil
}

func (r *rig) reported() string {
	synctest.Wait()
	return fmt.Sprint(r.reporter.Report().Services)
}

func TestUnitsFollowTheDefinitionsAndTheConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		stop := r.start(r.colony, false, true)
		r.expect("", 0)
		r.reporter.SetAllowed(spec.AllowedRoles{Services: true})
		r.expect("start db", 1)
		r.define("/apps/wiki", true)
		r.expect("start apps:wiki", 2)

		r.setState("deactivating")
		r.define("/apps/wiki", false)
		r.expect("stop apps:wiki", 2)
		r.setState("inactive")
		r.expect("stop apps:wiki", 1)

		stop()
		away := registry.Client{Call: func(context.Context, string, any, any) error { return errors.New("away") }}
		defer r.start(away, true, true)()
		_, _ = r.keeper.Note(t.Context(), spec.ServiceReport{Path: "/db"})
		r.expect("", 1)
		if err := os.WriteFile(filepath.Join(r.dir, spec.UnitPrefix+"own.service"), []byte("[Unit]"), 0o644); err != nil {
			t.Fatal(err)
		}
		r.reporter.SetAllowed(spec.AllowedRoles{Sites: true})
		r.expect("stop db", 1)
	})
}

func TestAMaskedUnitCostsNoReloads(t *testing.T) {
	calls, masked := map[string]int{}, errors.New("masked")
	d := &Systemd{Dir: t.TempDir(), Systemctl: func(_ context.Context, args ...string) (string, error) {
		calls[args[0]]++
		if args[0] == "start" && calls["start"] < 3 {
			return "", masked
		}
		return "", nil
	}}
	for i := range 5 {
		failed, err := d.Keep(t.Context(), "/srv/colony", []spec.Service{{Path: "/db"}})
		if err != nil || errors.Is(failed[spec.UnitPrefix+"db"], masked) != (i < 2) {
			t.Errorf("round %d: %v, %v", i, failed, err)
		}
	}
	if calls["daemon-reload"] != 1 || calls["start"] != 3 {
		t.Error(calls)
	}
}

func TestUnitsComeBackWithTheirMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer r.start(r.colony, true, true)()
		r.expect("start db", 1)
		r.unmounted.Store(true)
		r.expect("", 1)
		r.unmounted.Store(false)
		r.expect("start db", 1)
	})
}

func TestASilentRunnerIsALack(t *testing.T) {
	for systemd, want := range map[bool]string{true: "systemctl start honeyant-service-db", false: "honeyant service run /srv/my-colony/db"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			defer r.start(r.colony, true, systemd)()
			if got := r.reported(); strings.Contains(got, want) == systemd {
				t.Errorf("at first: %s", got)
			}
			_, _ = r.keeper.Note(t.Context(), spec.ServiceReport{Path: "/db", Version: 1, Answers: true})
			if got := r.reported(); got != fmt.Sprint([]spec.ServiceReport{{Path: "/db", Version: 1, Answers: true}}) {
				t.Errorf("with a runner: %s", got)
			}
			time.Sleep(silence + 2*keepPace)
			if got := r.reported(); !strings.Contains(got, want) {
				t.Errorf("in the end: %s", got)
			}
		})
	}
}

func TestOddPathsGetUnitsOfTheirOwn(t *testing.T) {
	seen := map[string]string{}
	for _, path := range []string{"/a/b", "/a:b", "/a-b", "/a_b", "/a b", "/a.b", "/a@b", "/äb", "/" + strings.Repeat("x", 200), "/" + strings.Repeat("x", 201)} {
		unit := spec.Service{Path: path}.Unit()
		if seen[unit] != "" || len(unit) > 80 || strings.ContainsAny(unit, " .@/ä") {
			t.Errorf("%s has the unit %s, as has %q", path, unit, seen[unit])
		}
		seen[unit] = path
	}
	text := (&Systemd{Program: "/bin/honeyant"}).text("/srv/my-colony", &spec.Service{Path: `/100% "$x"`, StopSignal: "INT"})
	for _, want := range []string{`run "/srv/my-colony/100%% \x22$$x\x22"` + "\n", `Requires=honeyant-mount@srv-my\x2dcolony.service`, "KillSignal=SIGINT"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

func TestUnitsKeepTheirMount(t *testing.T) {
	var mounted []string
	mount := Mounts{Mounted: func() []string { return mounted }, Preferred: func(last string) (string, bool) {
		path := cmp.Or(last, append(mounted, "")[0])
		return path, slices.Contains(mounted, path)
	}}.Follow()
	for _, step := range [][2]string{{"", ""}, {"/srv", "/srv"}, {"/mnt /srv", "/srv"}, {"/mnt", "/mnt"}, {"/mnt /srv", "/srv"}} {
		mounted = strings.Fields(step[0])
		if got := mount(); got != step[1] {
			t.Errorf("with %q it takes %q", mounted, got)
		}
	}
}
