package deploy

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

const project = `compose.yaml={"services":{"web":{"image":"web","ports":["${PORT:-81}:80"]}}} `

// project stops the service first, since no machine here could prepare its images.
func (r *rig) project(files string, request source.Request) *spec.ReleaseRecord {
	r.Helper()
	request.Sites, request.Name = php.Sites, "shop"
	if s := r.live().Service; s != nil {
		r.ok(r.store.Put(r.Context(), spec.ServiceKey(s.Path), nil))
	}
	return r.deploy(project+files, request).Release
}

func envOf(t *testing.T, text string) map[string]string {
	env, err := dotenv.Read(strings.NewReader(spelt.Replace(text)), spec.DatabaseVariables...)
	if err != nil {
		t.Fatal(err)
	}
	return env
}

func TestAProjectsEnvFileIsItsOwn(t *testing.T) {
	play(t, func(r *rig) {
		const first = `.env=BASE=80;PORT=${BASE}82;HASH=$$2y;BARE;OTHER=${UNSET}`
		if got := r.project(first, again); got.Spec.Port != 8082 || len(got.Env) > 0 || got.Spec.AllVariables {
			t.Errorf("%+v", got)
		}
		r.runs(1, first)
		if info, err := os.Stat(r.Mount + "/apps/shop/.env"); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("others can read it: %v, %v", info, err)
		}
		r.project(".env=PORT=8083;KEY=a", again)
		r.says("Changes  .env")
		if got := r.project("code=1", again); got.Spec.Port != 8083 {
			t.Errorf("from a clone without the file: %+v", got)
		}
		r.runs(3, ".env=PORT=8083;KEY=a")
		r.project(".env=PORT=8083;KEY=a", source.Request{Env: envOf(t, "KEY=b")})
		r.says("The colony's own KEY wins over that in .env", "--unset KEY")
	})
}

func TestAnotherFileOfVariablesKeepsTheEnvFileOut(t *testing.T) {
	play(t, func(r *rig) {
		r.project(".env=MODE=test", source.Request{Env: envOf(t, "MODE=live")})
		r.says("Left out: .env")
		r.project(".env=MODE=test code=1", again)
		r.runs(2, ".env=")
	})
}

func TestADeployNamesTheVariablesThatNoContainerGets(t *testing.T) {
	play(t, func(r *rig) {
		r.project("code=1", source.Request{Database: "postgres", Env: envOf(t, "PORT=8082;ADMIN_PASSWORD=chosen;MODE=live")})
		r.says("No container gets ADMIN_PASSWORD and MODE in", "!chosen")
		r.project(`compose.override.yaml={"services":{"web":{"env_file":".env"}}}`, including(again, "compose.override.yaml"))
		r.says("!No container")
	})
}

func TestAVariableThatTheApplicationHasIsNotCalledMissing(t *testing.T) {
	play(t, func(r *rig) {
		first := php
		first.Env = envOf(t, "APP_KEY=live")
		r.deploy("index.php=1 .env=APP_KEY=laptop", first)
		r.deploy("index.php=2 .env=APP_KEY=laptop", again)
		r.says("keeps its own APP_KEY", "!does not get", "!--env-file")
		r.deploy("index.php=3 .env=APP_KEY=laptop;MAIL=log", again)
		r.says("keeps its own APP_KEY, and does not get the file's MAIL", "--set MAIL", "!--env-file")
	})
}

func TestAnOlderProjectKeepsItsVariablesAndHearsOfAnEdit(t *testing.T) {
	play(t, func(r *rig) {
		r.olderProject(".env=TAG=1")
		r.project(".env=TAG=1 code=1", again)
		r.says("!.env")
		if got := r.project(".env=TAG=2 code=2", again); got.Env["TAG"] != "1" || !got.Spec.AllVariables {
			t.Errorf("%+v", got)
		}
		r.says("Left out: .env. The application keeps its own TAG.")
	})
}

func TestAnOlderProjectLosesNoFileThatAPersonHasAdded(t *testing.T) {
	play(t, func(r *rig) {
		const override = `compose.override.yaml={"services":{}}`
		yes := true
		r.olderProject("code=1")
		r.write(r.Mount+"/apps/shop", override+" .env=KEY=a")
		r.refuses(project+"code=1", source.Request{Name: "shop", KeepDotEnv: &yes}, "would miss compose.override.yaml and .env")
		if got := r.project(override+" .env=KEY=a", source.Request{KeepDotEnv: &yes}); got.Spec.AllVariables {
			t.Errorf("%+v", got)
		}
	})
}

func TestAProgramGetsItsEnvFileOnRequest(t *testing.T) {
	play(t, func(r *rig) {
		yes, no := true, false
		r.deploy("index.php=1 .env=A=1", php)
		r.says("Left out: .env", "--dotenv")
		r.runs(1, ".env=")
		r.deploy("index.php=1 .env=A=1", source.Request{KeepDotEnv: &yes})
		r.deploy("index.php=1 .env=A=2;DATABASE_URL=sqlite", source.Request{Database: "postgres"})
		r.says("The DATABASE_URL of --db or --port wins", "!Left out")
		r.runs(3, ".env=A=2;DATABASE_URL=sqlite")
		r.refuses("index.php=1 .env=A=3 .honeyantignore=.env", source.Request{KeepDotEnv: &yes}, "leaves it out")
		r.refuses("index.php=1", source.Request{Private: source.Publish}, "no place for secrets")
		r.deploy("index.php=1 .env=A=2", source.Request{KeepDotEnv: &no})
		r.runs(4, ".env=")
	})
}

func TestAFileOfVariablesBeatsNoFlag(t *testing.T) {
	play(t, func(r *rig) {
		first := source.Request{Command: []string{"node"}, Port: 8080, Env: envOf(t, "PORT=3000;DATABASE_URL=sqlite;DB_DATABASE=a${DB_NAME}")}
		r.refuses("api=1", first, "DB_DATABASE names a variable of the database")
		first.Database = "postgres"
		if got := fmt.Sprint(r.deploy("api=1", first).Release.Env); got != "map[DB_DATABASE:aapp_shop]" {
			t.Error(got)
		}
		r.says("The file's PORT is not taken", "The file's DATABASE_URL is not taken")

		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		if _, err := a.WithEnv(envOf(t, "PORT=3000"), nil); err == nil {
			t.Error("the site would be down")
		}
		next, err := a.WithEnv(envOf(t, "DATABASE_URL=mysql2://${DB_HOST}"), nil)
		if err != nil || next.Env["DATABASE_URL"] != "mysql2://127.0.0.7" || !strings.Contains(fmt.Sprint(a.Notices), "Your own DATABASE_URL wins") {
			t.Errorf("%+v, %q, %v", next, a.Notices, err)
		}
	})
}

func TestVariablesThatWonBeforeStillDo(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("api=1", source.Request{Command: []string{"node"}, Env: envOf(t, "DATABASE_URL=elsewhere;PORT=3000")})
		r.refuses("api=2", source.Request{Port: 8080}, "--unset PORT")
		if got := r.deploy("api=2", source.Request{Database: "postgres", Env: envOf(t, "DATABASE_URL=moved")}); got.Release.Env["DATABASE_URL"] != "moved" {
			t.Errorf("%+v", got.Release)
		}
		r.says("Your own DATABASE_URL wins over that of --db")
	})
}

func TestAComposeFileThatBeatsTheDatabaseIsNamed(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy(`compose.yaml={"services":{"a":{"environment":["DB_HOST=db","DB_USER=${DB_USER}","DB_NAME"]}}}`, source.Request{Database: "postgres"})
		r.says("The Compose file sets DB_HOST itself")
	})
}

func TestABuildStillSeesNamedData(t *testing.T) {
	play(t, func(r *rig) {
		r.project("content/a=1", source.Request{Data: []string{"content"}})
		next := r.project("content/a=2 code=1", again)
		tree, err := release.Open(r.Mount, "shop", 0)
		r.ok(err)
		defer tree.Close()
		if m, err := tree.Store.Manifest(next.Files); err != nil || !has(m, "content/a") {
			t.Errorf("%+v, %v", m, err)
		}
		r.runs(2, "content/a=1")
	})
}
