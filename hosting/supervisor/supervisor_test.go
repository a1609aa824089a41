package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/worker"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// noData is a service that has all in its directory.
type noData struct{ Data }

func (noData) Lacks(context.Context, *spec.Service) []spec.Problem { return nil }
func (noData) Settled() bool                                       { return true }

// rig is a machine with a Standby.
type rig struct {
	denied, lacks, runs, away atomic.Bool
	serving                   atomic.Bool
	report                    atomic.Pointer[spec.ServiceReport]
	colony                    registry.Client
}

func (r *rig) Allowed() bool              { return !r.denied.Load() }
func (r *rig) Runs() bool                 { return r.runs.Load() }
func (r *rig) Answers(*spec.Service) bool { return true }

func (r *rig) Lacks(context.Context, *spec.Service) []spec.Problem {
	if r.lacks.Load() {
		return []spec.Problem{{Text: "a package"}}
	}
	return nil
}

func (r *rig) run(ctx context.Context) error {
	call := func(ctx context.Context, method string, params, result any) error {
		if r.away.Load() {
			return honeyant.E("", honeyant.Unavailable, "", nil)
		}
		return r.colony.Call(ctx, method, params, result)
	}
	s := Standby{Registry: registry.Client{Call: call}, Path: "/db", Machine: r, Say: func(string) {},
		Report: func(_ context.Context, report spec.ServiceReport) error { r.report.Store(&report); return nil }}
	return s.Run(ctx, func(ctx context.Context, _ *spec.Service) error {
		r.serving.Store(true)
		<-ctx.Done()
		r.serving.Store(false)
		return nil
	})
}

func TestAMachineStandsByOnlyWhileItCan(t *testing.T) {
	put := func(path, value string) func(*rig) {
		return func(r *rig) { _ = r.colony.Put(context.Background(), spec.ServiceKey(path), []byte(value)) }
	}
	for name, c := range map[string]struct {
		event func(*rig)
		stays bool
	}{
		"changed":            {event: put("/db", `{"port": 1}`)},
		"removed":            {event: put("/db", "")},
		"denied":             {event: func(r *rig) { r.runs.Store(true); r.denied.Store(true) }},
		"lack on standby":    {event: func(r *rig) { r.lacks.Store(true) }},
		"lack while it runs": {event: func(r *rig) { r.runs.Store(true); r.lacks.Store(true) }, stays: true},
		"another service":    {event: put("/db2", "{}"), stays: true},
		"the colony is away": {event: func(r *rig) { r.away.Store(true); put("/db2", "{}")(r) }, stays: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &rig{colony: registrytest.New()}
			put("/db", "{}")(r)
			r.lacks.Store(true)
			go func() { _ = r.run(t.Context()) }()
			time.Sleep(time.Minute)
			if r.serving.Load() || len(r.report.Load().Lacks) != 1 {
				t.Fatalf("%s: it stands by without its package: %+v", name, r.report.Load())
			}
			r.lacks.Store(false)
			time.Sleep(2 * lookPace)
			if !r.serving.Load() || len(r.report.Load().Lacks) != 0 {
				t.Fatalf("%s: it has not looked again: %+v", name, r.report.Load())
			}
			c.event(r)
			time.Sleep(3 * lookPace)
			if r.serving.Load() != c.stays || r.report.Load().Answers != (c.stays && r.Runs()) {
				t.Errorf("%s: serving is %t, with %+v", name, !c.stays, r.report.Load())
			}
		})
	}
}

func TestANewReleaseWaitsForNoPulse(t *testing.T) {
	for definition, outdated := range map[string]bool{`{"port": 1}`: true, "": false} {
		synctest.Test(t, func(t *testing.T) {
			r, wake := &rig{colony: registrytest.New()}, make(chan struct{})
			check(t, r.colony.Put(t.Context(), spec.ServiceKey("/db"), []byte("{}")))
			s := Standby{Registry: r.colony, Path: "/db", Machine: r, Say: func(string) {}, Wake: wake,
				Report: func(_ context.Context, report spec.ServiceReport) error { r.report.Store(&report); return nil }}
			check(t, s.Run(t.Context(), func(ctx context.Context, _ *spec.Service) error {
				synctest.Wait()
				r.runs.Store(true)
				wake <- struct{}{}
				synctest.Wait()
				if !r.report.Load().Answers {
					t.Error("the answer is not reported")
				}
				check(t, r.colony.Put(ctx, spec.ServiceKey("/db"), []byte(definition)))
				<-ctx.Done()
				return nil
			}))
			if (s.Next() != nil) != outdated {
				t.Errorf("after the definition %q, outdated is %t", definition, !outdated)
			}
		})
	}
}

func TestNothingRunsWithoutConsentOrADefinition(t *testing.T) {
	r := &rig{colony: registrytest.New()}
	if err := r.run(t.Context()); !errors.Is(err, honeyant.NotExist) {
		t.Error(err)
	}
	r.denied.Store(true)
	if err := r.run(t.Context()); !errors.Is(err, honeyant.Permission) {
		t.Error(err)
	}
}

func TestWhatAHostLacks(t *testing.T) {
	mount, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	check(t, os.MkdirAll(mount+"/app/sub", 0o755))
	check(t, os.WriteFile(mount+"/app/start", nil, 0o755))
	check(t, os.Symlink("app", mount+"/link"))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	taken := l.Addr().(*net.TCPAddr).Port
	for _, c := range []struct {
		spec.Service
		want string
	}{
		{spec.Service{Mount: mount, User: "4711:4711", UID: 4711, GID: 4711}, ""},
		{spec.Service{Command: []string{"./start"}, User: "root:root"}, ""},
		{spec.Service{Command: []string{"./stop"}}, mount + "/app/stop cannot be started"},
		{spec.Service{Command: []string{"no-such-program"}}, "no-such-program is not installed"},
		{spec.Service{Path: "/gone"}, "service rm"},
		{spec.Service{Path: "/link"}, "symbolic link"},
		{spec.Service{Path: "/link/sub"}, "symbolic link"},
		{spec.Service{Mount: "/elsewhere"}, "honeyant mount /elsewhere"},
		{spec.Service{Port: taken}, fmt.Sprint("has the port ", taken)},
		{spec.Service{User: "no-such-user", UID: 4711}, "useradd --system --uid 4711 "},
		{spec.Service{User: "no-such-user"}, "belongs to root"},
		{spec.Service{User: "root", UID: 4711}, "usermod --uid 4711 root"},
		{spec.Service{User: "root:no-such-group", GID: 4711}, "groupadd --system --gid 4711 "},
		{spec.Service{Recipe: "future"}, "honeyant upgrade"},
	} {
		if c.Path == "" {
			c.Path = "/app"
		}
		c.Command = append(c.Command, "sh")
		h := &Host{Data: noData{}, Dir: mount + c.Path, Mounts: func(context.Context) ([]string, error) { return []string{mount}, nil }}
		h.Clear = func(context.Context, *spec.Service) {}
		for range 2 {
			lacks := h.Lacks(t.Context(), &c.Service)
			if (len(lacks) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(lacks), c.want) {
				t.Errorf("%+v lacks %v", c, lacks)
			}
		}
	}
}

func TestTheRemainsOfARunDoNotKeepAMachineOut(t *testing.T) {
	remains, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	h := &Host{Data: noData{}, Dir: dir, Mounts: func(context.Context) ([]string, error) { return nil, nil }, Clear: func(context.Context, *spec.Service) { remains.Close() }}
	if lacks := h.Lacks(t.Context(), &spec.Service{Command: []string{"sh"}, Port: remains.Addr().(*net.TCPAddr).Port}); len(lacks) > 0 {
		t.Error(lacks)
	}
}

// A server that has just moved away leaves connections in TIME_WAIT.
func TestAPortIsFreeOnceItsServerHasEnded(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	client, err := net.Dial("tcp", l.Addr().String())
	check(t, err)
	defer client.Close()
	server, err := l.Accept()
	check(t, err)
	check(t, errors.Join(server.Close(), l.Close()))
	if listens(l.Addr().(*net.TCPAddr).Port) {
		t.Error("the port counts as taken")
	}
}

// offPulse counts the looks that would wake the process by themselves.
type offPulse struct {
	rig
	count atomic.Int32
}

func (m *offPulse) note() bool {
	if now := time.Now(); !now.Equal(now.Round(worker.Pulse)) {
		m.count.Add(1)
	}
	return true
}

func (m *offPulse) Allowed() bool { return m.note() }
func (m *offPulse) Runs() bool    { return m.note() }

func TestLooksShareTheWakeUpsOfTheRunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, colony := new(offPulse), registrytest.New()
		check(t, colony.Put(t.Context(), spec.ServiceKey("/db"), []byte("{}")))
		s := Standby{Registry: colony, Path: "/db", Machine: m, Say: func(string) {},
			Report: func(context.Context, spec.ServiceReport) error { return nil }}
		time.Sleep(100 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(t, s.Run(ctx, func(ctx context.Context, _ *spec.Service) error {
			<-ctx.Done()
			return nil
		}))
		if m.count.Load() > 2 { // those at the start
			t.Errorf("%d looks between the pulses", m.count.Load())
		}
	})
}
