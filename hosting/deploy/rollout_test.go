package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

var (
	php   = source.Request{PHP: true, Sites: []string{"shop.example.org"}}
	again = source.Request{}
)

func play(t *testing.T, test func(*rig)) { synctest.Test(t, func(t *testing.T) { test(newRig(t)) }) }

func TestTheNextDeployNeedsNoFlagsAndSendsOnlyChanges(t *testing.T) {
	play(t, func(r *rig) {
		first := php
		first.Env, first.Options.Login = map[string]string{"KEY": "secret"}, []string{"anna"}
		r.deploy("public/index.php=1 lib=a copy=a", first)
		out := r.deploy("public/index.php=2 moved=a copy=a", again)
		r.runs(2, "public/index.php=2 moved=a lib=")
		site := r.live().Sites[0]
		if !slices.Equal(r.sent, []string{"public/index.php"}) || out.Release.Note != "3 files" || out.Release.Env["KEY"] != "secret" {
			t.Errorf("sent %q for %+v", r.sent, out.Release)
		}
		if info, _ := os.Stat(r.Mount + "/apps/shop"); site.PHP != "/apps/shop/public" || site.UID == 0 || len(site.Login) != 1 || info.Mode().Perm() != 0o700 {
			t.Errorf("%+v in %v", site, info.Mode())
		}
		if !r.deploy("public/index.php=2 moved=a copy=a", again).Repeated {
			t.Error("the same again is a new release")
		}
		r.runs(2, "")
		r.ok(os.RemoveAll(r.Mount + spec.StoreDir("shop")))
		r.deploy("public/index.php=2 moved=a copy=a more=b", again)
		r.runs(3, "more=b")
	})
}

func TestAFileOfAnyKeptReleaseIsNotSentAgain(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("public/index.php=1 lib=a", php)
		r.deploy("public/index.php=2 lib=b", again)
		r.deploy("public/index.php=3 lib=c", again)
		halfWritten := r.Mount + spec.StoreDir("shop") + "/" + textEntry([]byte("four")).Sum
		r.ok(os.WriteFile(halfWritten, []byte("fo"), 0o600))
		r.deploy("public/index.php=four lib=a", again)
		r.runs(4, "public/index.php=four lib=a")
		if !slices.Equal(r.sent, []string{"public/index.php"}) {
			t.Errorf("sent %q", r.sent)
		}
	})
}

func TestManyFilesAreCopiedBeforeRequestsWait(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		files := "index.php=2"
		for i := range 100 {
			files += fmt.Sprintf(" lib/%d=new", i)
		}
		r.deploy(files+" broken=1", again) // it is never installed
		r.runs(1, "index.php=1 lib/7=")
		if staged, _ := filepath.Glob(r.Mount + "/apps/shop/.release.next/*/*/7"); len(staged) != 1 {
			t.Errorf("staged: %q", staged)
		}
		r.deploy("index.php=3", again)
		if left, _ := filepath.Glob(r.Mount + "/apps/shop/.release.*"); len(left) > 0 {
			t.Errorf("left: %q", left)
		}
	})
}

func TestNothingIsPreparedWhereAContainerCouldAlterIt(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		files := "broken=1 index.php=2"
		for i := range 100 {
			files += fmt.Sprintf(" lib/%d=new", i)
		}
		next := r.deploy(files, again).Release
		r.ok(os.RemoveAll(r.Mount + "/apps/shop/.release.next"))
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		next.Spec.Kind = spec.ComposeApp
		r.ok(a.prepareFiles(r.Context(), next))
		if left, _ := filepath.Glob(r.Mount + "/apps/shop/.release.*"); len(left) > 0 {
			t.Errorf("prepared: %q", left)
		}
	})
}

func TestARefusalLeavesNothingBehind(t *testing.T) {
	play(t, func(r *rig) {
		site := source.Request{Sites: php.Sites}
		r.refuses("package.json=1 secrets.js=1", site, "no index.html")
		r.refuses("index.php=1 index.html=1", site, "--php")
		r.refuses("index.php=1", site, "add --php")
		r.refuses("index.html=1", again, "name the site")
		r.refuses("index.html=1", source.Request{Sites: php.Sites, Public: "../other"}, "no such directory")
		r.refuses("api=1", source.Request{Sites: php.Sites, Command: []string{"./api"}}, "chmod +x")
		r.refuses("api=1", source.Request{Command: []string{"./api"}}, "chmod +x")
		r.refuses("api=1", source.Request{Command: []string{"./other"}}, "has no ./other")
		r.refuses("api=1", source.Request{Command: []string{"node api"}}, "no program")
		r.refuses("api=1", source.Request{Command: []string{"node"}, Name: "../db"}, "--name")
		r.refuses("api=1", source.Request{Command: []string{"node"}, Env: map[string]string{"A": strings.Repeat("a", maxEnv)}}, "environment")
		entries, _ := r.store.List(r.Context(), "")
		if names, _ := os.ReadDir(r.Mount); len(names)+len(entries) > 0 {
			t.Errorf("%v, %v", names, entries)
		}
		r.write(r.Mount, "apps/shop/notes=mine")
		r.refuses("index.php=1", php, "is no application's")
	})
}

func TestTheFileWithTheSecretsIsNotPublished(t *testing.T) {
	play(t, func(r *rig) {
		from := func(name string) source.Request {
			request := php
			request.EnvFile = r.source + "/" + name
			return request
		}
		r.deploy("index.php=1 live.env=1", from("live.env"))
		r.runs(1, "live.env=")
		r.deploy("index.php=1 public/live.env=1", from("public/live.env"))
		r.runs(2, "public/live.env=")
	})
}

func TestANameThatWasNotTypedTakesNoOtherProject(t *testing.T) {
	known := []spec.App{{Name: "shop", Source: "/home/shop/dist"}, {Name: "a", Source: "/two"}, {Name: "b", Source: "/two"}}
	live := map[string]spec.LiveApp{"shop": {Sites: []spec.Site{{Name: "shop.org"}}}}
	for _, c := range []struct{ source, site, want string }{
		{"/home/shop/dist", "", "shop"},
		{"/home/My Blog/dist", "blog.org", "my-blog"},
		{"/ci/shop", "shop.org", "shop"},
		{"/other/shop", "", "was deployed from"},
		{"/other/shop", "other.org", "was deployed from"},
		{"/home/shop/dist", "staging.org", "has other sites"},
		{"/two", "", "choose with --name"},
		{"/home/日本", "", "name the application"},
	} {
		name, err := chooseName(&source.Request{Source: c.source, Sites: strings.Fields(c.site)}, known, live)
		if name != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %q, %v", c, name, err)
		}
	}
}

func TestFilesThatTheApplicationHasChangedNeedAChoice(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 conf=1", php)
		r.write(r.Mount, "apps/shop/conf=mine")
		r.refuses("index.php=2 conf=2", again, "\n  conf\n")
		r.runs(1, "index.php=1 conf=mine")
		r.deploy("index.php=2 conf=2", source.Request{Changed: source.Replace})
		r.runs(2, "index.php=2 conf=2")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.runs(3, "index.php=1 conf=mine")
		r.deploy("index.php=4 conf=4", source.Request{Changed: source.Keep})
		r.deploy("index.php=5 conf=5", again)
		r.runs(5, "index.php=5 conf=mine")
		r.deploy("index.php=5 conf=5", source.Request{Changed: source.Replace})
		r.runs(6, "index.php=5 conf=5")
	})
}

func TestRollbackPassesOverFailedReleasesAndKeepsTheSites(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		if _, err := r.rollback(RollbackTarget{}); err == nil {
			t.Error("the first release has a way back")
		}
		r.deploy("index.php=2 broken=", again)
		r.deploy("index.php=3", source.Request{Name: "shop", Sites: []string{"new.example.org"}})
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.runs(4, "index.php=1")
		if names := siteNames(r.live()); !slices.Equal(names, []string{"new.example.org", "shop.example.org"}) {
			t.Errorf("its sites: %q", names)
		}
		_, err = r.rollback(RollbackTarget{To: 3})
		r.ok(err)
		r.runs(5, "index.php=3")
	})
}

func TestDataGoBackOnlyAfterThePresentOnesAreSaved(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		_, err := spec.UpdateApp(r.Context(), r.store, "shop", func(a *spec.App) { a.Database = &spec.AppDatabase{Server: "/db"} })
		r.ok(err)
		r.deploy("index.php=2 broken=", again)
		r.deploy("index.php=3 broken=", again)
		way := RollbackTarget{Before: 2, Data: true, Databases: &databases{rig: r}}
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "snapshot.restore" {
				return errors.New("the colony is full")
			}
			return r.answer(ctx, method, params, result)
		}
		if _, err := r.rollback(way); !strings.Contains(fmt.Sprint(err), "is full") || slices.Contains(r.events, "start") {
			t.Errorf("%v after %q", err, r.events)
		}
		r.events, r.Call = nil, r.answer
		out, err := r.rollback(way)
		r.ok(err)
		if out.CutOff != 4 {
			t.Errorf("it names %d as the try that has failed", out.CutOff)
		}
		const want = "pause, save app.shop.5.db, save app.shop.5, restore app.shop.2, restore app.shop.2.db, start"
		if got := strings.Join(r.events, ", "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		for n := range 2 * keptReleases {
			r.deploy(fmt.Sprint("index.php=later", n), again)
		}
		if len(r.snapshots) != 2*(spec.KeptMoments+2) {
			t.Errorf("the snapshots of the last releases and of both restores must stay: %v", r.snapshots)
		}
	})
}

func TestATryWithoutASnapshotIsNoWayBack(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		for _, failing := range []string{"snapshot.create", "snapshot.restore"} {
			r.Call = func(ctx context.Context, method string, params, result any) error {
				if method == failing {
					return errors.New("it fails")
				}
				return r.answer(ctx, method, params, result)
			}
			if _, err := r.rollback(RollbackTarget{Data: true}); err == nil {
				t.Fatalf("it goes back without %s", failing)
			}
		}
		r.Call = r.answer
		out, err := r.rollback(RollbackTarget{Data: true})
		if err != nil || out.CutOff != 4 {
			t.Errorf("it names %d, but only release 4 has the data from before: %v", out.CutOff, err)
		}
	})
}

func TestALongRestoreOutlastsItsLeader(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		began := time.Now()
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "snapshot.restored" && time.Since(began) < turnDeadline {
				time.Sleep(turnDeadline + time.Minute)
				return honeyant.NotExist
			}
			return r.answer(ctx, method, params, result)
		}
		_, err := r.rollback(RollbackTarget{Data: true})
		r.ok(err)
		r.runs(3, "index.php=1")
	})
}

func TestALongRestoreOutlastsItsLeaderAlsoAfterAWait(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		began := time.Now()
		r.Call = func(ctx context.Context, method string, params, result any) error {
			switch {
			case method == "snapshot.restore" && time.Since(began) < time.Minute:
				return honeyant.Conflict
			case method == "snapshot.restored" && time.Since(began) < turnDeadline:
				time.Sleep(turnDeadline + time.Minute)
				return honeyant.NotExist
			}
			return r.answer(ctx, method, params, result)
		}
		_, err := r.rollback(RollbackTarget{Data: true})
		r.ok(err)
		r.runs(3, "index.php=1")
	})
}

func TestARestoreThatIsAlwaysLostEnds(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		lost := 0
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "snapshot.restored" {
				lost++
				return honeyant.NotExist
			}
			return r.answer(ctx, method, params, result)
		}
		if _, err := r.rollback(RollbackTarget{Data: true}); err == nil || lost != maxLost {
			t.Errorf("after %d restores: %v", lost, err)
		}
	})
}

func TestTheWayJustTakenIsNotNamed(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "snapshot.restore" {
				return errors.New("it fails")
			}
			return r.answer(ctx, method, params, result)
		}
		if _, err := r.rollback(RollbackTarget{Data: true}); err == nil {
			t.Fatal("it goes back without a restore")
		}
		r.Call = r.answer
		out, err := r.rollback(RollbackTarget{Data: true, Before: 3})
		if err != nil || out.CutOff != 0 {
			t.Errorf("it names %d: %v", out.CutOff, err)
		}
	})
}

func TestDataGoBackAlsoBesideOtherRestores(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		refusals := map[string]error{"snapshot.restore": honeyant.Conflict, "snapshot.restored": honeyant.NotExist}
		r.Call = func(ctx context.Context, method string, params, result any) error {
			r.answering.Lock()
			refusal := refusals[method]
			delete(refusals, method)
			r.answering.Unlock()
			if refusal != nil {
				return refusal
			}
			return r.answer(ctx, method, params, result)
		}
		out, err := r.rollback(RollbackTarget{Data: true})
		if err != nil || out.CutOff != 0 || len(refusals) > 0 {
			t.Errorf("%+v, %v, with %v left", out, err, refusals)
		}
		r.runs(3, "index.php=1")
	})
}

func TestOldReleasesGoButNeverTheLastGoodOne(t *testing.T) {
	play(t, func(r *rig) {
		for n := range 2 * keptReleases {
			r.deploy(fmt.Sprint("same=a index.php=", n), php)
		}
		if files, _ := os.ReadDir(r.Mount + spec.StoreDir("shop")); len(files) != 2+2*keptReleases || len(r.snapshots) != spec.KeptMoments {
			t.Errorf("%d files, %d snapshots", len(files), len(r.snapshots))
		}
		for n := range 2 * keptReleases {
			r.deploy(fmt.Sprint("index.php=x broken=", n), again)
		}
		r.deploy("index.php=mended", again)
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.runs(4*keptReleases+2, fmt.Sprint("same=a index.php=", 2*keptReleases-1))
	})
}

func TestADeployFillsADirectoryThatWasDeleted(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.ok(os.RemoveAll(r.Mount + "/apps/shop"))
		r.deploy("index.php=1", again)
		r.runs(2, "index.php=1") // the machines install only when the definitions change
	})
}

func TestARemovedApplicationStartsAgainAsItHasLastWorked(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2 broken=", source.Request{Env: map[string]string{"MODE": "wrong"}})
		r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
		if next := r.deploy("index.php=3", again).Release; len(next.Env) > 0 || next.Previous != 1 {
			t.Errorf("it goes on from the release that has failed: %+v", next)
		}
	})
}

func TestOneCommandAtATime(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		r.refuses("index.php=2", again, "another command is changing shop, and began 15 s ago. It may be sending")
		r.ok(r.store.Put(r.Context(), spec.ChangePrefix+"x", []byte(`{"app":"shop","release":2,"state":"`+spec.Trying+`"}`)))
		r.refuses("index.php=2", again, "began 30 s ago. It waits for the trial of release 2 of shop")
		a.Close()
		r.deploy("index.php=2", again)
	})
}

func TestDataGoBackOnlyAfterTheJobsHaveStopped(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		job := spec.Job{JobID: spec.JobID{App: "shop", Name: "mail"}, Schedule: "@daily", Command: []string{"mail"}}
		r.ok(spec.AddJob(r.Context(), registry.Client{Call: r.answer}, job))
		r.ok(spec.UpdateJobState(r.Context(), r.store, job.JobID, func(s *spec.JobState) error {
			s.Claim(spec.JobRun{ID: "run"})
			return nil
		}))
		r.events = nil
		var restored sync.WaitGroup
		var err error
		restored.Go(func() { _, err = r.rollback(RollbackTarget{Data: true}) })
		defer restored.Wait()
		time.Sleep(30 * time.Second) // the command waits half of that for a member to begin
		synctest.Wait()
		if got := strings.Join(r.events, ", "); got != "pause" {
			t.Errorf("while a job runs: %s", got)
		}
		r.ok(r.store.Put(r.Context(), job.StateKey(), nil))
		restored.Wait()
		r.ok(err)
		r.runs(3, "index.php=1")
	})
}

func TestAProjectIsNamedApartFromThoseOfPeople(t *testing.T) {
	s := supervisor.Definition(spec.Release{App: "shop"}, &spec.AppSpec{Kind: spec.ComposeApp}, 0)
	if got := strings.Join(s.Command, " "); got != "docker compose -p honeyant-shop up" {
		t.Error(got)
	}
}

func TestAProjectWithoutASiteNamesItsClosedPorts(t *testing.T) {
	const project = `services: {db: {ports: ["5432:5432", "127.0.0.1:81:81"]}}`
	for _, asked := range []int{0, 5432} {
		a, next := &Application{Colony: &Colony{Call: registrytest.New().Call}}, &spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp, AskedPort: asked}}
		err := a.findPort(t.Context(), next, &source.Request{Manifest: &manifest.Manifest{}, Compose: map[string][]byte{"compose.yaml": []byte(project)}})
		if err != nil || next.Spec.Port != asked || !slices.Equal(a.Ports.Closed, []string{"5432"}) {
			t.Errorf("--port %d: the port %d, and closed %v: %v", asked, next.Spec.Port, a.Ports.Closed, err)
		}
	}
}

func TestARemovedSiteStaysAway(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("api.js=1", source.Request{Sites: php.Sites, Port: 8080, Command: []string{"node", "api.js"}})
		r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
		r.deploy("api.js=2", again)
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		if sites := r.live().Sites; len(sites) > 0 {
			t.Errorf("it is public again: %+v", sites)
		}
	})
}

func TestAProjectWithoutASiteMustPublishItsPort(t *testing.T) {
	const project = `services: {a: {ports: ["3000:3000", "8081:8080", "80:80", "5432"], expose: [9000]}}`
	for asked, want := range map[int]int{3000: 3000, 8080: 8081, 80: 80, 3001: 0, 5432: 0, 9000: 0} {
		a, next := &Application{Colony: &Colony{Call: registrytest.New().Call}}, &spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp, AskedPort: asked}}
		err := a.findPort(t.Context(), next, &source.Request{Manifest: &manifest.Manifest{}, Compose: map[string][]byte{"compose.yaml": []byte(project)}})
		refused := err != nil && strings.Contains(err.Error(), "does not publish it")
		if next.Spec.Port != want || refused != (want == 0) {
			t.Errorf("--port %d: the port %d, want %d: %v", asked, next.Spec.Port, want, err)
		}
	}
}

func TestNoReleaseReplacesAContainerThatHasData(t *testing.T) {
	play(t, func(r *rig) {
		const project = `compose.yaml={"services":{"web":{"image":"web"}}} version=`
		r.deploy(project+"1", again)
		_, err := spec.UpdateData(r.Context(), r.store, "/apps/shop", func(data *spec.DataRecord) error {
			data.Add(spec.DataItem{Container: "web", Path: "/app/uploads"})
			return nil
		})
		r.ok(err)
		r.refuses(project+"2", again, "--ignore web:/app/uploads")
		r.runs(1, "version=1")
	})
}
