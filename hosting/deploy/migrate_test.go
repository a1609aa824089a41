package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// migrator plays the machines that run a migration, and the leader's pause.
type migrator struct {
	databases
	failure    string // of the migration
	hangs      bool
	visited    bool
	onDisk     bool // the database has no volatile tables
	shells     []string
	otherUser  error
	unprepared error
	unrestored error
	absent     []spec.Machine
	exports    []api.Export
	missing    uint64 // files of a restore

	whileMigrating, whileRestoring, afterRestore func() // each is called once
}

// keepFiles does what the leader does with the files of a snapshot.
func (m *migrator) keepFiles(params, result any) {
	dir := m.Mount + "/apps/shop"
	in := func(name string) string { return m.Mount + "/.snapshots/" + name + "/apps/shop" }
	switch p := params.(type) {
	case snapshot.Wanted:
		callOnce(&m.whileRestoring)
		m.ok(errors.Join(os.RemoveAll(in("replaced")), os.MkdirAll(filepath.Dir(in("replaced")), 0o755), os.Rename(dir, in("replaced"))))
		m.copyTree(in(p.Name), dir)
		callOnce(&m.afterRestore)
	case snapshot.Request:
		if p.Path == dir {
			m.copyTree(dir, in(p.Name))
		}
	case snapshot.RestoredRequest:
		*result.(*snapshot.Restored) = snapshot.Restored{Done: true, Before: "replaced", Missing: m.missing}
	}
}

func (m *migrator) CheckAlone(_ context.Context, _ *spec.AppDatabase, snapshot string) (bool, error) {
	return m.onDisk && snapshot != "", m.otherUser
}

func (m *migrator) Sessions(context.Context, string) ([]string, error) { return m.shells, nil }

func (m *migrator) Prepare(ctx context.Context, db *spec.AppDatabase, name string, mayEmpty bool) (func(context.Context) error, error) {
	if m.unprepared != nil {
		return nil, m.unprepared
	}
	return m.databases.Prepare(ctx, db, name, mayEmpty)
}

func (m *migrator) call(ctx context.Context, method string, params, result any) error {
	switch method {
	case "service.list", "service.owner":
		return nil
	case "hosting.machines":
		gate := spec.GateReport{Release: m.live().Release, State: spec.GateClosed}
		report := spec.Report{Allowed: spec.AllowedRoles{Sites: true, Services: true}, Gates: []spec.GateReport{gate}}
		text, _ := json.Marshal(append(m.absent, spec.Machine{Up: true, Report: report}))
		return json.Unmarshal(text, result)
	case "snapshot.restore":
		if m.unrestored != nil {
			return m.unrestored
		}
	case "colony.exports":
		text, _ := json.Marshal(map[string][]api.Export{"n1": m.exports})
		return json.Unmarshal(text, result)
	case "change.resume":
		if m.live().Release.Paused {
			m.events = append(m.events, "resume")
			m.setPaused(false)
		}
	}
	err := m.answer(ctx, method, params, result)
	if err == nil && strings.HasPrefix(method, "snapshot.") {
		m.keepFiles(params, result)
	}
	if r, proposed := params.(controller.Request); proposed && method == "change.propose" {
		m.change.Unvisited = !m.visited
		if len(r.Hold) > 0 {
			m.setPaused(true)
		}
	}
	m.runMigration()
	return err
}

func (m *migrator) setPaused(paused bool) {
	for _, s := range m.live().Sites {
		s.Release.Paused = paused
		text, _ := json.Marshal(s)
		m.ok(m.store.Put(m.Context(), s.Key(), text))
	}
}

func (m *migrator) runMigration() {
	s := m.live().Service
	if s == nil || !s.Release.Paused {
		return
	}
	_, err := spec.UpdateMigrationRun(m.Context(), m.store, s.Release, func(run *spec.MigrationRun) {
		if run.Claim == "" {
			m.events = append(m.events, "migrate")
		}
		run.Claim, run.Ended, run.Failure = "a", !m.hangs, m.failure
	})
	m.ok(err)
	callOnce(&m.whileMigrating)
}

// send is a deploy that dies once the colony has its procedure.
func (m *migrator) send(files string, request source.Request) {
	m.events = nil
	m.deployer = func(a *Application, next *spec.ReleaseRecord) (Outcome, error) {
		ctx, cancel := context.WithTimeout(m.Context(), time.Second)
		defer cancel()
		return Deploy(ctx, a, next, controller.Request{}, m)
	}
	if _, err := m.try(files, request); err == nil || !strings.Contains(err.Error(), "The colony goes on") {
		m.Fatal(err)
	}
	m.refuses("index.php=9", source.Request{Name: "shop"}, "is migrating")
}

func (m *migrator) resume(ctx context.Context, call controller.Call) error {
	member := controller.Client{Call: call, Mount: m.Mount}
	return member.Resume(ctx, "/apps/shop", map[string]controller.Script{spec.MigrationKind: MigrateScript(m)})
}

// outcome finishes the procedure, and returns its events and its notes.
func (m *migrator) outcome() (events string, notes spec.Migrated) {
	m.ok(m.resume(m.Context(), m.call))
	e, err := m.store.Get(m.Context(), spec.ProcedureKey("/apps/shop"))
	var p controller.Procedure
	m.ok(errors.Join(err, json.Unmarshal(e.Value, &p), json.Unmarshal(p.Notes, &notes)))
	if m.live().Service != nil || m.live().Release.Paused {
		m.Errorf("it ends with %+v", m.live())
	}
	return strings.Join(slices.Compact(m.events), ", "), notes
}

var migrating = source.Request{Migrate: new("./migrate")}

func playMigration(t *testing.T, test func(*migrator)) {
	play(t, func(r *rig) {
		r.Level = feature.MigrationReports
		r.deployTwice(php)
		_, err := spec.UpdateApp(r.Context(), r.store, "shop", func(a *spec.App) { a.Database.Password = "secret" })
		r.ok(err)
		test(&migrator{databases: databases{rig: r}})
	})
}

const (
	migratedEvents = "pause, save app.shop.3.db, save app.shop.3, migrate, "
	undoneEvents   = "save app.shop.3.failed.db, save app.shop.3.failed, restore app.shop.3, restore app.shop.3.db, resume"
)

func TestAMigrationEndsTheSameWhereverItsMemberDies(t *testing.T) {
	for _, c := range []struct {
		files, failure, want string
		live                 int
	}{
		{"index.php=3", "", migratedEvents + "start", 3},
		{"index.php=3", "It exited.", migratedEvents + undoneEvents, 2},
		{"index.php=3 broken=1", "", migratedEvents + "pause, " + undoneEvents, 2},
	} {
		for life, ended := 1, false; !ended; life++ {
			playMigration(t, func(m *migrator) {
				m.failure = c.failure
				m.send(c.files, migrating)
				ctx, kill := context.WithCancel(m.Context())
				defer kill()
				calls := 0
				err := m.resume(ctx, func(ctx context.Context, method string, params, result any) error {
					if ctx.Err() != nil {
						return ctx.Err()
					}
					if method != "registry.get" && method != "registry.list" {
						calls++
					}
					if calls == life {
						defer kill()
					}
					return m.call(ctx, method, params, result)
				})
				ended = err == nil
				if got, _ := m.outcome(); got != c.want {
					t.Fatalf("after %d calls: %s\nwant %s", life, got, c.want)
				}
				m.runs(c.live, "")
			})
			ended = ended || os.Geteuid() != 0
		}
	}
}

func TestDataStayIfAnybodyElseMayHaveWritten(t *testing.T) {
	for why, arrange := range map[string]func(*migrator){
		"was open on web2":    func(m *migrator) { m.shells = []string{"web2"} },
		"another user":        func(m *migrator) { m.otherUser = errors.New("anna is connected") },
		"visitors":            func(m *migrator) { m.visited = true },
		"cannot restore them": func(m *migrator) { m.unprepared = honeyant.NoSpace },
		"quota exceeded":      func(m *migrator) { m.unrestored = honeyant.Quota },
		"report uses its database": func(m *migrator) {
			other := source.Request{Name: "report", PHP: true, Sites: []string{"report.test"}, Env: map[string]string{"URL": "db://a:secret@b"}}
			m.deploy("index.php=1", other)
		},
	} {
		playMigration(t, func(m *migrator) {
			arrange(m)
			request := migrating
			request.Name = "shop"
			m.send("index.php=3 broken=1", request)
			events, notes := m.outcome()
			if notes.Undone || !strings.Contains(notes.Doubt, why) || strings.Contains(events, "restore") {
				t.Errorf("%s: %+v after %s", why, notes, events)
			}
			m.runs(2, "")
		})
	}
}

func TestAMigrationThatHangsIsUndone(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.hangs = true
		m.send("index.php=3", migrating)
		events, notes := m.outcome()
		if events != migratedEvents+undoneEvents || !strings.Contains(notes.Failure, "has not ended within") {
			t.Errorf("%+v after %s", notes, events)
		}
	})
}

func TestAFailedFirstMigrationRunsAgainWithNewVariables(t *testing.T) {
	play(t, func(r *rig) {
		m := &migrator{databases: databases{rig: r}, failure: "It exited."}
		first := php
		first.Migrate = migrating.Migrate
		m.send("index.php=1", first)
		if _, notes := m.outcome(); !notes.Undone {
			t.Errorf("%+v", notes)
		}
		m.runs(0, "index.php=1")
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		next, err := a.WithEnv(map[string]string{"KEY": "1"}, nil)
		r.ok(errors.Join(err, Store(r.Context(), a, next)))
		a.Close()
		m.failure = ""
		m.send("index.php=1", again)
		if events, _ := m.outcome(); events != "save app.shop.3, migrate" {
			t.Error(events)
		}
		env, err := spec.ReleaseEnvironment(r.Context(), r.store, m.live().Release)
		if err != nil || env["KEY"] != "1" {
			t.Errorf("%v: %v", env, err)
		}
	})
}

func TestTheWordsOfANoteDecideNothing(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		for _, c := range []struct {
			set     map[string]string
			note    string
			repeats bool
		}{{nil, "nothing new", true}, {map[string]string{"KEY": "1"}, "", false}} {
			next, err := a.WithEnv(c.set, nil)
			r.ok(err)
			next.Note = c.note
			if out, err := a.Try(r.Context(), next, controller.Request{}); err != nil || out.Repeated != c.repeats {
				t.Errorf("with the note %q: repeated is %v: %v", c.note, out.Repeated, err)
			}
		}
	})
}

func TestAMigrationIsRefusedWhereItCannotRun(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.refuses("index.php=2", source.Request{MigrateIn: "web"}, "add --migrate")
		r.refuses("index.php=2", source.Request{Migrate: migrating.Migrate, MigrateIn: "web"}, "no containers")
		r.refuses("index.html=2", source.Request{Name: "pages", Sites: []string{"a.test"}, Migrate: migrating.Migrate}, "no data")
	})
}

func TestAReleaseThatOthersReachPastItsGateKeepsItsData(t *testing.T) {
	sites := []string{"shop.test"}
	for _, c := range []struct {
		spec spec.AppSpec
		want string
	}{
		{spec.AppSpec{Kind: spec.PHPApp, Sites: sites}, ""},
		{spec.AppSpec{Kind: spec.CommandApp, Sites: sites, PortAccess: spec.PortClosed}, ""},
		{spec.AppSpec{Kind: spec.CommandApp, Sites: sites, PortAccess: spec.PortOpened}, "was open"},
		{spec.AppSpec{Kind: spec.CommandApp, Sites: sites}, "was open"},
		{spec.AppSpec{Kind: spec.CommandApp, Sites: sites, PortAccess: spec.PortClosed, OpenPorts: spec.PortList{"25"}}, "25 was open"},
		{spec.AppSpec{Kind: spec.ComposeApp}, "no site"},
	} {
		_, got := waysIn(&Application{Colony: &Colony{Level: feature.NamedPorts - 1}}, &spec.ReleaseRecord{Spec: c.spec})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c.spec, got)
		}
	}
}
