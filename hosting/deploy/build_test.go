package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == build.Argument {
		code, err := build.Enter()
		if err != nil {
			panic(err)
		}
		syscall.Exit(code) // os.Exit would wait a second for the race detector
	}
	os.Exit(m.Run())
}

// newBuildRig returns nil outside the played machine. Its builds really run.
func newBuildRig(t *testing.T) *rig {
	if !isolationtest.OnMachine(t) {
		return nil
	}
	return withBuilder(newRig(t))
}

func withBuilder(r *rig) *rig {
	r.Level, r.Mount = feature.Builds, isolationtest.Mount
	r.ok(os.MkdirAll(r.Mount, 0o755))
	r.Changes.Mount = r.Mount
	r.Builder = build.Machine{NodeDir: isolationtest.NodeDir, Mounts: []string{r.Mount}}
	return r
}

func (r *rig) setVariable(name, value string) error {
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	next, err := a.WithEnv(map[string]string{name: value}, nil)
	r.ok(err)
	r.said = ""
	_, err = a.Try(r.Context(), next, controller.Request{})
	return err
}

func (r *rig) goBack(w RollbackTarget) {
	r.Helper()
	r.said = ""
	_, err := r.rollback(w)
	r.ok(err)
}

func TestBuiltFilesBelongToTheirRelease(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	const line = `mkdir -p dist node_modules && echo tool >node_modules/tool && printf %s "$(cat page)-$KEY" >dist/index.html && cat page >page.new && mv page.new page`
	request := source.Request{Sites: []string{"shop.test"}, Public: "dist", Build: new(line), Env: map[string]string{"KEY": "old"}}
	r.deploy("page=1", request)
	r.runs(1, "dist/index.html=1-old node_modules/tool=")

	if out := r.deploy("page=1", request); !out.Repeated {
		t.Error("an unchanged deploy has made a release")
	}
	r.says("!Building")
	r.deploy("page=1", source.Request{Checks: []string{"/"}})
	r.says("!Building")

	r.deploy("page=2", source.Request{})
	r.says("Changes  page", "!Removes")
	r.runs(3, "dist/index.html=2-old")
	r.ok(r.setVariable("KEY", "new"))
	r.runs(4, "dist/index.html=2-new")

	r.refuses("page=3", source.Request{Build: new("echo no luck; exit 3")}, "exit code 3\nNothing was changed, and release 4 stays live")
	r.says("  no luck")
	r.refuses("page=3", source.Request{Build: new("true")}, "has not made the directory")
	r.runs(4, "dist/index.html=2-new page=2")

	r.goBack(RollbackTarget{To: 1})
	r.says("!Building")
	r.runs(5, "dist/index.html=1-old page=1")
	r.ok(r.setVariable("KEY", "newer"))
	r.runs(6, "dist/index.html=1-newer")
	if left, _ := filepath.Glob(isolationtest.NodeDir + "/builds/work*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestARollbackOfDataBuildsWithTheNewerSecrets(t *testing.T) {
	if isolationtest.OnMachine(t) {
		play(t, buildsWithNewerSecrets) // on a real clock, the restore would wait for a member
	}
}

func buildsWithNewerSecrets(r *rig) {
	withBuilder(r)
	request := source.Request{Sites: []string{"shop.test"}, PHP: true, KeepDotEnv: new(true), Env: map[string]string{"KEY": "old"}}
	request.Build = new(`printf %s "$(cat index.php)-$KEY-$(cat .env)" >config; rm -f template`)
	r.deploy("index.php=1 template=1 .env=A=1", request)
	r.runs(1, "config=1-old-A=1 template=")
	r.deploy("index.php=2 .env=A=2", source.Request{Env: map[string]string{"KEY": "new"}})
	r.goBack(RollbackTarget{Data: true})
	r.runs(3, "config=1-new-A=2")
}

func TestABuildReplacesWhatAMigrationHasBuiltButNoData(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	const code = "index.php=1 uploads/2027/local=1"
	r.deploy(code, source.Request{Sites: []string{"shop.test"}, PHP: true, Data: []string{"uploads"}})
	r.write(r.Mount+"/apps/shop", "static/cart.js=migrated uploads/photo=visitor shop.db=DB:orders app.log=lines")

	const line = `test -d uploads/2027 && test ! -e shop.db && mkdir static && printf built | tee static/cart.js uploads/photo shop.db app.log`
	r.deploy("index.php=2 uploads/2027/local=1", source.Request{Build: new(line)})
	r.says("Replaces static/cart.js", "build's copy of shop.db")
	r.runs(2, "static/cart.js=built uploads/photo=visitor shop.db=DB:orders app.log=lines")

	r.goBack(RollbackTarget{})
	r.runs(3, "static/cart.js=migrated uploads/photo=visitor")
}

func TestABuildReplacesNoUploadThatIsNotSaved(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	r.deploy("index.php=1", source.Request{Sites: []string{"shop.test"}, PHP: true, Build: new("printf 1 >page")})
	r.deployer = func(a *Application, next *spec.ReleaseRecord) (Outcome, error) {
		r.ok(stage(r.Context(), a, next, controller.Request{}))
		r.write(a.Dir(), "page=rendered logo=visitor")
		return a.run(r.Context(), next, next.Named(), controller.Request{})
	}
	r.deploy("index.php=1", source.Request{Build: new("printf 2 | tee page logo")})
	r.runs(2, "page=2 logo=visitor")

	r.deployer = nil
	r.deploy("index.php=2", source.Request{})
	r.says("Replaces logo")
	r.runs(3, "logo=2")
	r.goBack(RollbackTarget{})
	r.runs(4, "logo=visitor")
}

func TestTheTryAfterAFailedFirstBuild(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	request := source.Request{Sites: []string{"shop.test"}, Public: "dist", Build: new(`test -n "$KEY" && mkdir dist && printf "$KEY" >dist/index.html`)}
	r.refuses("page=1", request, "give the same flags")
	r.refuses("page=1", source.Request{}, "Say how it runs")
	request.Env = map[string]string{"KEY": "given"}
	r.deploy("page=1", request)
	r.runs(1, "dist/index.html=given")
}

func TestContainersGetNoUserFromAFailedFirstBuild(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	r.refuses("index.php=1", source.Request{Sites: []string{"shop.test"}, PHP: true, Build: new("false")}, "exit code 1")
	r.ok(os.Mkdir(r.Mount+"/apps/shop/.private", 0o700)) // the command makes it before the build
	r.deploy(webProject, source.Request{Sites: []string{"shop.test"}})
	app, err := spec.LoadApp(r.Context(), r.store, "shop")
	r.ok(err)
	dir, err := os.Stat(r.Mount + "/apps/shop")
	r.ok(err)
	if app.UID != 0 || spec.OwnerOf(dir) != 0 {
		t.Errorf("the project has the user %d, and its directory %d", app.UID, spec.OwnerOf(dir))
	}
}

func TestABuildTakesThePlaceOfIgnoredDependencies(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	const code = ".gitignore=node_modules;vendor index.php=1 "
	const modules = "node_modules/old=laptop vendor/lib=laptop"
	r.deploy(code+modules, source.Request{Sites: []string{"shop.test"}, PHP: true})

	line := new("mkdir node_modules && printf built >node_modules/new")
	r.refuses(code+modules, source.Request{Build: line}, "add --include /vendor")
	r.says("Skips    node_modules and vendor")
	r.deploy(code+modules, source.Request{Build: line, Include: []string{"/vendor"}})
	r.runs(2, "node_modules/old= node_modules/new=built vendor/lib=laptop")
	if out := r.deploy(code, source.Request{}); !out.Repeated {
		t.Errorf("a fresh clone has made a release:\n%s", r.said)
	}

	r.deploy(code+modules, source.Request{Build: new("")})
	r.runs(3, "node_modules/old=laptop node_modules/new=")
}

func TestARollbackBuildsWithoutWhatWasExcludedSince(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	r.deploy("src/index.html=1 src/dump=secret", source.Request{Sites: []string{"shop.test"}, Public: "dist", Build: new("cp -r src dist")})
	r.deploy("src/index.html=2 src/dump=secret", source.Request{Exclude: []string{"dump", "dist"}})
	r.goBack(RollbackTarget{})
	r.runs(3, "dist/index.html=1 dist/dump=")
}

func TestBuildsThatAreRefused(t *testing.T) {
	r := newRig(t)
	site, line := []string{"shop.test"}, new("make")
	r.refuses("page=1", source.Request{Sites: site, Public: "dist", Build: line}, fmt.Sprint("--build needs format level ", feature.Builds))
	r.Level = feature.Builds
	r.refuses("index.html=1", source.Request{Sites: site, Build: line}, "say what the build makes")
	r.refuses("page=1", source.Request{Sites: site, Public: "../other", Build: line}, "no such directory")
	r.refuses("compose.yaml=services:", source.Request{Build: line}, "built by their Dockerfile")
	r.refuses("page=1", source.Request{Sites: site, Public: "dist", Build: new(strings.Repeat("x", maxBuild+1))}, "into a script")
}

func TestAMigrationThatBuildsIsNamed(t *testing.T) {
	for line, want := range map[string]int{"python3 manage.py collectstatic": 1, "php artisan optimize": 1, "php artisan migrate": 0} {
		a := &Application{}
		tellOfBuildingMigration(a, &spec.AppSpec{Migration: spec.Migration{Line: line}})
		if len(a.Notices) != want {
			t.Errorf("%s: %q", line, a.Notices)
		}
	}
}

func TestABuildThatNobodyWaitsForDoesNotGoLive(t *testing.T) {
	r := newBuildRig(t)
	if r == nil {
		return
	}
	request := source.Request{Sites: []string{"shop.test"}, Public: "dist", Build: new("exit 1")}
	r.refuses("page=1", request, "shop stays listed as stopped")
	request.Build = new("mkdir dist && cp page dist/index.html")
	r.deploy("page=1", request)

	var hasGone atomic.Bool
	r.Builder.IsAbandoned = hasGone.Load
	r.Say = func(text string) {
		if strings.HasPrefix(text, "Storing") {
			hasGone.Store(true)
		}
	}
	r.refuses("page=2", source.Request{Build: new("mkdir dist && echo new >dist/index.html")}, "cut off\nNothing was changed")
	if err := r.setVariable("KEY", "new"); !strings.Contains(fmt.Sprint(err), "cut off") {
		t.Errorf("a changed variable: %v", err)
	}
	r.runs(1, "dist/index.html=1")
}
