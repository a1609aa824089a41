package deploy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// previousLevel is in force until the upgrade from the previous release is finished.
const previousLevel = feature.Conversion - 1

// rig plays the leader and the machines. It takes back a release that has a file "broken".
type rig struct {
	*testing.T
	Colony
	store     registry.Client
	source    string
	answering sync.Mutex // a pause is renewed beside the other calls
	change    spec.Change
	proposed  controller.Request
	gateway   *spec.GatewayReport
	snapshots []snapshot.Snapshot
	events    []string
	sent      []string // by the last deploy
	said      string   // the same

	deployer func(*Application, *spec.ReleaseRecord) (Outcome, error) // instead of Try

	whileServerIsAway func() // at the next drop of a database
	snapshotError     error  // of each new snapshot
}

func newRig(t *testing.T) *rig {
	if os.Geteuid() != 0 {
		t.Skip("an application's files get their own user")
	}
	r := &rig{T: t, store: registrytest.New(), source: t.TempDir() + "/shop"}
	r.Colony = Colony{Call: r.answer, Mount: t.TempDir(), Level: previousLevel, Say: func(text string) { r.said += text + "\n" }}
	r.Changes = &controller.Client{Call: r.answer, Mount: r.Mount, Warn: func(text string) { t.Error(text) }}
	return r
}

func (r *rig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) answer(ctx context.Context, method string, params, result any) error {
	r.answering.Lock()
	defer r.answering.Unlock()
	r.checkArguments(method, params)
	var reply any
	switch method {
	case "hosting.machines":
		reply = []spec.Machine{{Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true, Services: true}, Gateway: r.gateway}}}
	case "change.check", "change.resume", "service.ls", "mounts", "owner.get", "owner.rm", "snapshot.schedules":
	case "change.propose":
		r.propose(params.(controller.Request))
	case "registry.clock":
		reply = time.Now()
	case "change.get":
		reply = r.change
	case "snapshot.create":
		name := params.(snapshot.Request).Name
		if r.snapshotError != nil {
			return r.snapshotError
		}
		if slices.ContainsFunc(r.snapshots, func(s snapshot.Snapshot) bool { return s.Name == name }) {
			return honeyant.Exist
		}
		r.snapshots = append(r.snapshots, snapshot.Snapshot{Name: name, State: snapshot.Ready})
		r.events = append(r.events, "save "+name)
	case "snapshot.ls":
		reply = r.snapshots
	case "snapshot.rm":
		if slices.ContainsFunc(r.snapshots, func(s snapshot.Snapshot) bool {
			return s.Name == params.(snapshot.Request).Name && s.State == snapshot.Making
		}) {
			return honeyant.E("", honeyant.Conflict, "", errors.New("it is being made"))
		}
		r.snapshots = slices.DeleteFunc(r.snapshots, func(s snapshot.Snapshot) bool { return s.Name == params.(snapshot.Request).Name })
	case "snapshot.restore":
		r.events = append(r.events, "restore "+params.(snapshot.Wanted).Name)
	case "snapshot.restored":
		reply = snapshot.Restored{Done: true}
	default:
		return r.store.Call(ctx, method, params, result)
	}
	if reply == nil || result == nil {
		return nil
	}
	text, _ := json.Marshal(reply)
	return json.Unmarshal(text, result)
}

// checkArguments fails any test in which a call would hit more or less than an application or the
// service in /db.
func (r *rig) checkArguments(method string, params any) {
	isOurs := func(dir string) bool {
		dir, isMounted := strings.CutPrefix(dir, r.Mount)
		return isMounted && (dir == "/db" || filepath.Dir(dir) == "/apps")
	}
	isRight := true
	switch params := params.(type) {
	case snapshot.Wanted:
		isRight = method != "snapshot.restore" || params.Replace && isOurs(cmp.Or(params.To, params.Path))
	case snapshot.Request:
		isRight = method != "snapshot.create" || isOurs(params.Path)
	case api.OwnerRequest:
		isRight = !strings.HasPrefix(method, "owner.") || params.InVolume && !params.Force && isOurs(r.Mount+params.Path)
	}
	if !isRight {
		r.Errorf("%s has got %+v", method, params)
	}
}

func (r *rig) propose(change controller.Request) {
	r.proposed = change
	r.change = spec.Change{ID: change.ID, State: spec.Working}
	if len(change.Pause)+len(change.Hold) > 0 {
		r.events = append(r.events, "pause")
		return
	}
	for _, key := range change.Drop {
		r.ok(r.store.Put(r.Context(), key, nil))
	}
	if len(change.Drop) == len(change.Keys()) {
		return
	}
	var named spec.Release
	for _, live := range spec.GroupByApp(change.Sites, change.Services) {
		named = live.Release
	}
	tree, err := release.Open(r.Mount, named.App, 0)
	r.ok(err)
	defer tree.Close()
	app, err := spec.LoadApp(r.Context(), r.store, named.App)
	r.ok(err)
	tree.Roles = app.Roles
	m, err := tree.Store.Manifest(named.Files)
	r.ok(err)
	if has(m, "broken") {
		r.change.State = spec.TakenBack
		return
	}
	_, err = tree.Install(r.Context(), named.Files)
	r.ok(err)
	put := func(key string, definition any) {
		text, _ := json.Marshal(definition)
		r.ok(r.store.Put(r.Context(), key, text))
	}
	app.Worked = named.Number
	put(spec.AppKey(app.Name), app)
	for _, s := range change.Sites {
		put(s.Key(), s)
	}
	for _, s := range change.Services {
		put(spec.ServiceKey(s.Path), s)
	}
	if change.Ends != "" {
		r.events = append(r.events, "start")
	}
}

// spelt gives files what a word cannot have.
var spelt = strings.NewReplacer("DB:", "SQLite format 3\x00", ";", "\n", "␣", " ")

// write takes pairs such as "index.php=1".
func (r *rig) write(dir, files string) {
	for pair := range strings.FieldsSeq(files) {
		name, text, _ := strings.Cut(pair, "=")
		r.ok(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		r.ok(os.WriteFile(filepath.Join(dir, name), []byte(spelt.Replace(text)), 0o644))
	}
}

func (r *rig) try(files string, request source.Request) (Outcome, error) {
	r.ok(os.RemoveAll(r.source))
	r.write(r.source, files)
	_, err := request.Pack(r.Context(), r.source)
	r.ok(err)
	a, next, err := r.Begin(r.Context(), &request)
	if err != nil {
		return Outcome{}, err
	}
	defer a.Close()
	r.sent, r.said = nil, strings.Join(a.Notices, "\n")+"\n"
	if request.DryRun {
		return Outcome{}, a.Preview(next, &request)
	}
	err = a.Receive(r.Context(), next, &request, func(wanted []int) (io.Reader, error) {
		var contents bytes.Buffer
		for _, i := range wanted {
			name := request.Manifest.Entries[i].Path
			text, _ := os.ReadFile(filepath.Join(r.source, name))
			contents.Write(text)
			r.sent = append(r.sent, name)
		}
		return &contents, nil
	})
	if err != nil {
		return Outcome{}, err
	}
	if request.Database != "" {
		db := &spec.AppDatabase{Name: "app_shop", Address: "127.0.0.7:5432", Server: "/db"}
		_, err = spec.UpdateApp(r.Context(), r.store, a.App.Name, func(app *spec.App) { app.Database = db })
		r.ok(err)
		a.UseDatabase(next, db)
	}
	if r.deployer != nil {
		return r.deployer(a, next)
	}
	return a.Try(r.Context(), next, controller.Request{})
}

// says looks at the last deploy. A text that begins with "!" must be missing.
func (r *rig) says(texts ...string) {
	r.Helper()
	for _, text := range texts {
		text, missing := strings.CutPrefix(text, "!")
		if strings.Contains(r.said, text) == missing {
			r.Errorf("%q is said: %t, in:\n%s", text, missing, r.said)
		}
	}
}

func (r *rig) deploy(files string, request source.Request) Outcome {
	r.Helper()
	out, err := r.try(files, request)
	r.ok(err)
	return out
}

func (r *rig) refuses(files string, request source.Request, why string) {
	r.Helper()
	if _, err := r.try(files, request); err == nil || !strings.Contains(err.Error(), why) {
		r.Errorf("want a refusal for %q: %v", why, err)
	}
}

func (r *rig) rollback(w RollbackTarget) (Outcome, error) {
	r.Changes.Call = r.Call // a test may have replaced it
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	if w.Confirm == nil {
		w.Confirm = agree
	}
	return a.Rollback(r.Context(), w, controller.Request{})
}

func agree([]string) error { return nil }

func (r *rig) live() spec.LiveApp {
	all, err := spec.ListLiveApps(r.Context(), r.store)
	r.ok(err)
	return all["shop"]
}

func (r *rig) runs(number int, files string) {
	r.Helper()
	for pair := range strings.FieldsSeq(files) {
		name, want, _ := strings.Cut(pair, "=")
		if text, _ := os.ReadFile(r.Mount + "/apps/shop/" + name); string(text) != spelt.Replace(want) {
			r.Errorf("%s has %q, want %q", name, text, want)
		}
	}
	if got := r.live().Release.Number; got != number {
		r.Errorf("release %d is live, want %d", got, number)
	}
}
