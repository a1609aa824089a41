//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/feature"
)

// serviceRig is a daemon whose machines a and b follow each definition at once. Neither has the
// program "missing", or the port 5000; c allows nothing.
type serviceRig struct {
	t      *testing.T
	mount  string
	colony registry.Client
	denied atomic.Bool
	older  atomic.Bool  // the leader, which gives no verdict
	asked  atomic.Int32 // the machines
}

func newServiceRig(t *testing.T) *serviceRig {
	mount, _ := filepath.EvalSymlinks(t.TempDir())
	r := &serviceRig{t: t, mount: mount, colony: registrytest.New()}
	before := reachService
	reachService = func(string, *database.Recipe) bool { return true }
	t.Cleanup(func() { reachService = before })
	answer := func(v func() any) func(context.Context, json.RawMessage) (any, error) {
		return func(context.Context, json.RawMessage) (any, error) { return v(), nil }
	}
	dir := alone(t)
	leader := controller.NewCoordinator(controller.Options{Call: api.NewClient(dir).Call, Log: slog.New(slog.DiscardHandler)})
	methods := leader.Methods()
	maps.Copy(methods, api.Methods{
		"service.list":     answer(func() any { return r.leadersBoard() }),
		"status":           answer(func() any { r.asked.Add(1); return r.status() }),
		"upgrade.state":    answer(func() any { return map[string]int{"level": feature.Conversion - 1} }),
		"walls.list":       api.Typed(r.walls),
		"mounts":           answer(func() any { return api.MountsStatus{Mounted: []string{mount}} }),
		"service.find":     answer(func() any { return failover.Place{} }),
		"service.ls":       answer(func() any { board, _ := r.state(); return board }),
		"hosting.machines": answer(func() any { r.asked.Add(1); _, machines := r.state(); return machines }),
		"registry.get":     api.Typed(func(ctx context.Context, q registry.Query) (registry.Entry, error) { return r.colony.Get(ctx, q.Key) }),
		"registry.list": api.Typed(func(ctx context.Context, q registry.Query) (page registry.Page, err error) {
			page.Entries, err = r.colony.List(ctx, q.Prefix)
			return page, err
		}),
		"registry.put": api.Typed(func(ctx context.Context, c registry.Change) (api.None, error) {
			return api.None{}, r.colony.Call(ctx, "registry.put", c, nil)
		}),
	})
	s, err := api.Listen(dir, methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	go leader.Run(t.Context())
	member := &controller.Member{Colony: r.colony, Log: leader.Log,
		Allowed: func() (spec.AllowedRoles, <-chan struct{}) { return spec.AllowedRoles{Services: true}, nil },
		Resume: func(ctx context.Context, path string) error {
			scripts := map[string]controller.Script{controller.EncloseKind: controller.EncloseScript(openDirectory)}
			return changeClient(leader.Call, mount).Resume(ctx, path, scripts)
		}}
	go member.Run(t.Context())
	return r
}

// walls gives each service one, with those of the query first.
func (r *serviceRig) walls(ctx context.Context, q controller.WallQuery) (all []controller.Wall, _ error) {
	stored, err := registry.ListJSON[spec.Service](ctx, r.colony, registry.Services)
	for _, s := range append(q.Services, stored...) {
		if info, err := os.Stat(r.mount + s.Path); err == nil {
			one := controller.WalledService{Path: s.Path, UID: s.UID, Own: s.HasOwnUser()}
			all = append(all, controller.Wall{Path: s.Path, Owner: spec.OwnerOf(info), Services: []controller.WalledService{one}})
		}
	}
	return all, err
}

func (r *serviceRig) leadersBoard() []api.ServiceStatus {
	board, _ := r.state()
	for i := range board {
		board[i].Path = strings.TrimPrefix(board[i].Path, r.mount)
	}
	return board
}

func (r *serviceRig) status() api.Status {
	s := api.Status{Services: r.leadersBoard()}
	if r.older.Load() {
		return s
	}
	_, machines := r.state()
	var c availability.Colony
	for _, m := range machines {
		c.Machines = append(c.Machines, availability.Machine{ID: m.Name, Up: true, Fit: true, Heard: true, Report: m.Report})
	}
	for _, one := range s.Services {
		c.Services = append(c.Services, availability.Run{Definition: availability.Definition{Name: one.Path}, Owner: one.Name, Running: true, Standby: one.Standby})
	}
	all := c.Assess()
	for i, one := range s.Services {
		s.Services[i].Verdict = all.Service(one.Path).Verdict(availability.Files{CanLose: 1, Certain: true})
	}
	return s
}

func (r *serviceRig) state() (board []api.ServiceStatus, _ []spec.Machine) {
	board = []api.ServiceStatus{{Path: r.mount + "/by-hand", State: "running", Node: "n1", Name: "a"}}
	report := spec.Report{Allowed: spec.AllowedRoles{Services: !r.denied.Load()}}
	entries, _ := r.colony.List(context.Background(), registry.Services)
	for _, e := range entries {
		var s spec.Service
		_ = json.Unmarshal(e.Value, &s)
		one := spec.ServiceReport{Path: s.Path, Version: e.Version}
		if fmt.Sprint(s.Command) == "[missing]" || s.Port == 5000 {
			one.Lacks = []spec.Problem{{Text: "it is missing", Do: "Mend it there"}}
		} else {
			one.Answers = true
			board = append(board, api.ServiceStatus{Path: r.mount + s.Path, State: "running", Node: "n1", Name: "a", Standby: []string{"b"}})
		}
		if fmt.Sprint(s.Command) == "[local]" {
			one.LocalData = []spec.Problem{{Text: "it writes to /var/app", Do: "Move that in"}}
		}
		report.Services = append(report.Services, one)
	}
	return board, []spec.Machine{{ID: "n1", Name: "a", Up: true, Heard: true, Report: report}, {ID: "n2", Name: "b", Up: true, Heard: true, Report: report}, {ID: "n3", Name: "c", Up: true, Heard: true}}
}

// says runs `honeyant service` with a line in which ~ is the mount.
func (r *serviceRig) says(line string, code int, wants ...string) string {
	r.t.Helper()
	args := append([]string{"service"}, strings.Fields(strings.ReplaceAll(line, "~", r.mount))...)
	var out string
	var got int
	if code == command.Refused {
		root := newRoot()
		root.SilenceErrors, root.SilenceUsage = true, true
		root.SetArgs(args)
		err := root.ExecuteContext(r.t.Context())
		out, got = fmt.Sprint(err), program().ExitCode(err)
	} else {
		out, got = output(r.t, args...)
	}
	out = strings.ReplaceAll(out, r.mount, "~")
	for _, want := range append(wants, "") {
		if got != code || !strings.Contains(out, want) {
			r.t.Fatalf("%s: exit code %d; want %d and %q in:\n%s", line, got, code, want, out)
		}
	}
	return out
}

func TestServiceAddRefusesMistakes(t *testing.T) {
	r := newServiceRig(t)
	r.says("add ~/apps/one --port 8080 -- app", command.Done)
	outside := t.TempDir()
	if err := os.Symlink(outside, r.mount+"/link"); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"add":                                 "name the service's directory",
		"add ~/x":                             "either --recipe",
		"add ~/x app":                         "put -- before",
		"add ~/x --recipe redis -- app":       "either --recipe",
		"add ~/x --recipe oracle":             "mariadb, postgres, redis",
		"add ~/x --recipe redis --password x": "8 to 128",
		"add ~/x --password x -- app":         "for a recipe",
		"add ~/x --port 60000 -- app":         "1 to 55535",
		"add ~/x --port 8080 -- app":          "~/apps/one has the port",
		"add ~/x --port 18080 -- app":         "127.0.0.7:18080",
		"add ~/x --stop-signal X -- app":      "such as TERM",
		"add ~/x --user no-such-user -- app":  "Create the user",
		"add ~/a'b --recipe redis":            "a path of letters",
		"add ~ -- app":                        "no directory inside the colony",
		"add " + outside + " -- app":          "no directory inside the colony",
		"add ~/link -- app":                   "symbolic link",
		"add ~/link/x -- app":                 "symbolic link",
		"add ~/apps -- app":                   "inside another",
		"add ~/apps/one/x -- app":             "inside another",
		"add ~/by-hand -- app":                "Stop and disable its units",
		"restart ~/by-hand":                   "no service of the colony",
		"add ~/x --trial 2d -- app":           "at most",
		"rm ~/by-hand":                        "stop its units",
		"password ~/apps/one":                 "has no password",
	} {
		r.says(line, command.Refused, want)
	}
	r.denied.Store(true)
	r.says("add ~/x -- app", command.Refused, "node allow services")
	stored, _ := r.colony.List(t.Context(), "")
	stored = slices.DeleteFunc(stored, func(e registry.Entry) bool {
		return e.Key == spec.LastIDKey || strings.HasPrefix(e.Key, spec.ChangePrefix)
	})
	made, _ := filepath.Glob(r.mount + "/*")
	beyond, _ := os.ReadDir(outside)
	if len(stored) != 1 || len(made) != 2 || len(beyond) != 0 {
		t.Errorf("the refusals have left %d entries, %q and %v", len(stored), made, beyond)
	}
}

func TestServiceAddTakesABadChangeBack(t *testing.T) {
	r := newServiceRig(t)
	r.says("add ~/app -- missing", command.Failed, "a and b cannot run it: it is missing.\n  Mend it there", "is stored")
	r.says("ls", command.Done, "stopped", "c cannot run ~/app", "(honeyant run)")
	r.says("add ~/app --port 80 --stop-signal sigquit -- app --data ~/app;", command.Done, "~/app runs on a. If that machine fails, b takes over.", "127.0.0.7:10080", "c cannot run it")
	r.says("add ~/app -- missing", command.Failed, "does not run")
	if out := r.says("ls", command.Done, "127.0.0.7:10080"); strings.Contains(out, "cannot") {
		t.Errorf("a machine that allows nothing is a problem:\n%s", out)
	}
	r.says("rm ~/app", command.Done, "data stay", "honeyant service add ~/app --port 80 ", " --stop-signal QUIT -- app --data '~/app;'")
}

func TestServiceAddChangesOnlyWhatItNames(t *testing.T) {
	r := newServiceRig(t)
	r.says("add ~/app --port 80 --up start --down end --stop-signal INT -- app", command.Done)
	r.says("add ~/app -- next", command.Done, "127.0.0.7:10080")
	r.says("add ~/app --password long-enough", command.Refused, "for a recipe")
	r.says("add ~/app --down=", command.Done)
	r.says("rm ~/app", command.Done, "service add ~/app --port 80 ", " --up start --stop-signal INT -- next")
	r.says("add ~/app --port 80 -- app", command.Done)
	if out := r.says("add ~/app --port 0", command.Done); strings.Contains(out, "10080") {
		t.Errorf("it has kept its port:\n%s", out)
	}
}

func TestServiceListWaitsForNoMachineWithoutDefinitions(t *testing.T) {
	r := newServiceRig(t)
	r.says("ls", command.Done, "~/by-hand")
	if r.asked.Load() != 0 {
		t.Error("it has asked the machines")
	}
}

func TestServiceAddSaysThatNobodyCanConnect(t *testing.T) {
	before := reachService
	defer func() { reachService = before }()
	reachService = func(string, *database.Recipe) bool { return false }
	synctest.Test(t, func(t *testing.T) {
		a := serviceAddition{call: func(_ context.Context, _ string, _, result any) error {
			if machines, ok := result.(*[]spec.Machine); ok {
				*machines = []spec.Machine{{Name: "b", Report: spec.Report{Forwarding: []string{"No route."}}}}
			}
			return nil
		}}
		err := a.awaitAddress(t.Context(), &deploy.ListedService{Address: "127.0.0.7:10080"})
		if !strings.Contains(fmt.Sprint(err), "does not reach it") || !strings.HasSuffix(err.Error(), "\nb: No route.") {
			t.Error(err)
		}
	})
}

func TestARecipeKeepsItsPasswordAndItsPort(t *testing.T) {
	r := newServiceRig(t)
	add := "add ~/db --recipe MariaDB"
	if os.Geteuid() != 0 {
		add += fmt.Sprintf(" --user %d:%d", os.Geteuid(), os.Getegid())
	}
	first := r.says(add, command.Done, "MariaDB runs on a", "127.0.0.7:13306")
	password := r.says("password ~/db", command.Done)
	before, _ := r.colony.Get(t.Context(), spec.ServiceKey("/db"))
	again := r.says(add, command.Done)
	after, _ := r.colony.Get(t.Context(), spec.ServiceKey("/db"))
	if len(password) < 26 || !strings.Contains(first, password) || again != first || before.Version != after.Version || strings.Contains(string(after.Value), password[:26]) {
		t.Errorf("the password is %q after\n%s\n%s\n%s", password, first, again, after.Value)
	}
	r.says(add+" --port 5000 --password taken-back", command.Failed)
	r.says("password ~/db", command.Done, password)
	r.says(add+" --password my-own-choice --json", command.Done, `"password": "my-own-choice"`)
	r.says(strings.Replace(add, "~/db", "~/db2", 1), command.Done, "127.0.0.7:13307")
	r.says("rm ~/db", command.Done)
	r.says(add, command.Done, "my-own-choice", "127.0.0.7:13306")

	if err := os.WriteFile(r.mount+"/db2/index.php", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	r.says("add ~/db2 --recipe redis", command.Refused, `holds "index.php"`)
}

func TestATrialOfZeroKeepsABadChange(t *testing.T) {
	r := newServiceRig(t)
	r.says("add ~/app -- app", command.Done)
	r.says("restart ~/app", command.Done, "has restarted")
	r.says("add ~/app --trial 0 -- missing", command.Failed, "is stored")
	r.says("restart ~/app", command.Failed)
}

func TestServiceAddPromisesNothingForLocalData(t *testing.T) {
	if out := newServiceRig(t).says("add ~/app -- local", command.Done, "/var/app", "Move that in"); strings.Contains(out, "takes over") {
		t.Error(out)
	}
}

func TestServiceAddPromisesNothingUnderAnOlderLeader(t *testing.T) {
	r := newServiceRig(t)
	r.older.Store(true)
	if out := r.says("add ~/app -- app", command.Done, "Standing by: b.", "It is not known"); strings.Contains(out, "takes over") {
		t.Error(out)
	}
	r.older.Store(false)
	r.says("ls", command.Done, "~/by-hand: It may not survive")
}

func TestAnOwnUserTakesNoDataFromAService(t *testing.T) {
	r := newRootsRig(t)
	r.says("add ~/wiki --own-user -- env A=1 docker compose up", command.Refused, "Docker needs root")
	for record, want := range map[string]string{
		`{"moved":["/var/lib/app","/root/.app"]}`:                       "~/app/.service/paths/%2Froot%2F.app to ~/app/.app",
		`{"local":[{"machine":{"name":"b"},"path":"/var/lib/app"}]}`:    "its former user in /var/lib/app of b",
		`{"local":[{"machine":{"name":"b"},"path":"/home/app/.a/db"}]}`: "/home/app/.a/db of b to ~/app/.a/db",
	} {
		if err := r.colony.Put(t.Context(), "data/app", []byte(record)); err != nil {
			t.Fatal(err)
		}
		r.says("add ~/app -- app", command.Refused, want)
	}
}
