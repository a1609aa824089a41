package deploy

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
)

func including(r source.Request, patterns ...string) source.Request {
	r.Include = patterns
	return r
}

// asks returns the patterns for which a deploy is refused. A live one ends with "!".
func (r *rig) asks(files string, request source.Request, want string) []string {
	r.Helper()
	_, err := r.try(files, request)
	unnamed, _ := errors.AsType[source.Unnamed](err)
	var patterns, got []string
	for _, p := range unnamed {
		patterns = append(patterns, p.Pattern)
		got = append(got, p.Pattern+map[bool]string{true: "!"}[p.Live])
	}
	if strings.Join(got, " ") != want {
		r.Errorf("it asks for %q, want %q: %v", got, want, err)
	}
	return patterns
}

// deployAsBefore sends all files, as 0.8.0 did, and leaves no choice on record.
func (r *rig) deployAsBefore(files string, request source.Request) {
	r.Helper()
	request.Name = "shop"
	r.deploy(files+" .honeyantignore=!*.*;!uploads", request)
}

func TestOnlyDependenciesAndBuildsAreSentUnasked(t *testing.T) {
	const (
		rules = " .gitignore=node_modules;/vendor;dist/*;/public/build;.env*;*.log;coverage;/env;bootstrap/cache/*;tmp/;.DS_Store "
		taken = " node_modules/a/logs/a.log=1 node_modules/a/.env.local=1 vendor/a=1 dist/app.js=1 public/build/a.css=1 env/pyvenv.cfg=1 env/lib/a=1 "
		left  = ".env.local=1 .env.test.local=1 dist/.env.local=1 debug.log=1 coverage/a.html=1 bootstrap/cache/config.php=1 tmp/pids/a=1 tmp/build/a=1"
	)
	play(t, func(r *rig) {
		r.deploy("public/index.php=1 dist/.gitkeep= bootstrap/app.php=1"+rules+taken+left, php)
		r.runs(1, taken+strings.ReplaceAll(left, "=1", "="))
		r.says("Skips    .env.local, .env.test.local, dist/.env.local: local settings", "!debug.log")
		for dir, want := range map[string]bool{"tmp/pids": true, "bootstrap/cache": true, "coverage": false} {
			if _, err := os.Stat(r.Mount + "/apps/shop/" + dir); (err == nil) != want {
				t.Errorf("%s: %v", dir, err)
			}
		}
	})
}

func TestAnyOtherIgnoredPathIsAskedForOnce(t *testing.T) {
	const files = " .gitignore=*.sql;wp-config.php;old;public/*.csv;*.db* dump.sql=1 wp-config.php=1 old/vendor/a=1 old/b=1 " +
		"public/a.html=1 public/c.csv=1 a.db=DB:1 a.db-wal=1"
	play(t, func(r *rig) {
		r.asks("index.php=1"+files, php, "/a.db /dump.sql /old /public/c.csv /wp-config.php")
		r.refuses("index.php=1"+files, php, "--include /public/c.csv --include /wp-config.php\nTo leave out: --exclude /a.db --exclude /dump.sql")
		entries, _ := r.store.List(r.Context(), "")
		if names, _ := os.ReadDir(r.Mount); len(names)+len(entries) > 0 {
			t.Errorf("the refusal has left %v, %v", names, entries)
		}
		first := including(php, "wp-config.php")
		first.Exclude = []string{"/a.db", "/dump.sql", "/old", "/public/c.csv"}
		r.deploy("index.php=1"+files, first)
		r.deploy("index.php=2"+files, again)
		r.runs(2, "wp-config.php=1 dump.sql= old/vendor/a= public/c.csv= a.db= a.db-wal=")
		r.deploy("index.php=3 .gitignore=wp-config.php", again)
		r.runs(3, "wp-config.php=1")
		r.deploy("index.php=3"+files, including(again, "/a.db"))
		r.runs(4, "a.db=DB:1 a.db-wal=1")
		r.refuses("index.php=4"+files, including(again, "old/b"), "all of old is excluded")
	})
}

func TestTheProgramIsSentAlthoughGitIgnoresIt(t *testing.T) {
	play(t, func(r *rig) {
		const files = " .gitignore=/lib;*.yml;tmp lib/main.js=1 lib/util.js=1 tmp/work.js=1 tmp/other=1 keys.yml=1"
		first := source.Request{Command: []string{"node", "./lib/main.js", "keys.yml"}, Workers: map[string]string{"w": "node tmp/work.js"}}
		r.asks("src=1"+files, first, "/keys.yml")
		r.deploy("src=1"+files, including(first, "/keys.yml"))
		r.deploy("src=2"+strings.ReplaceAll(files, "=1", "=2"), again)
		r.runs(2, "lib/main.js=2 lib/util.js=2 tmp/work.js=2 tmp/other= keys.yml=2")
	})
	play(t, func(r *rig) {
		r.deploy(".gitignore=/www www/index.html=1 src=1", source.Request{Public: "www", Sites: php.Sites})
		r.deploy(".gitignore=/www www/index.html=2 src=1", again)
		r.runs(2, "www/index.html=2")
	})
}

func TestManyIgnoredFilesMakeFewQuestions(t *testing.T) {
	files := "index.php=1 gulp.js=1 .gitignore=*.mo;src/**/*.js;up/* up/.gitkeep= up/a=1 up/b/c=1 [x]\\y.mo/z=1"
	for i := range manyFiles {
		files += fmt.Sprintf(" lang/%d/a.po=1 lang/%[1]d/a.mo=1 src/%[1]d.ts=1 src/%[1]d.js=1", i)
	}
	play(t, func(r *rig) {
		first := php
		first.Exclude = r.asks(files, php, `/\[x]\\y.mo /lang/**/*.mo /src/**/*.js /up/*`)
		r.deploy(files, first)
		r.runs(1, `gulp.js=1 lang/0/a.po=1 src/0.ts=1 lang/0/a.mo= src/0.js= up/a= [x]\y.mo/z=`)
	})
}

func TestAnOlderReleaseLosesTheLaptopsSettingsAndNothingElse(t *testing.T) {
	const files = " .gitignore=.env.*;wp-config.php .env.local=SKIP_AUTH .env.production.local=1 wp-config.php=1"
	play(t, func(r *rig) {
		r.deployAsBefore("index.php=1"+files, php)
		r.runs(1, ".env.local=SKIP_AUTH")
		r.asks("index.php=2"+files, again, "/.env.production.local! /wp-config.php!")
		r.deploy("index.php=2 .gitignore=.env.*;wp-config.php", again)
		r.says("Removes  .env.local")
		r.runs(2, ".env.local= .env.production.local=1 wp-config.php=1")
	})

}

func TestALocalOverrideIsNotMerged(t *testing.T) {
	const override = ` compose.override.yaml={"services":{"web":{"ports":["82:8080"]}}}`
	play(t, func(r *rig) {
		if got := r.project(override, again); got.Spec.Port != 81 {
			t.Errorf("its port is %d", got.Spec.Port)
		}
		r.runs(1, "compose.override.yaml=")
		r.project(override, source.Request{Include: []string{"compose.override.yaml"}, Port: 82})
		r.runs(2, override)
		r.project(override, source.Request{Exclude: []string{"compose.override.yaml"}, Port: 81})
		r.runs(3, "compose.override.yaml=")
	})
	play(t, func(r *rig) { // without git's word, a live one may be the project's own
		r.project(override+" .honeyantignore=!compose.*", source.Request{Port: 81})
		r.asks(project+override, source.Request{Name: "shop"}, "/compose.override.yaml!")
		r.project(override+" .gitignore=*.override.*", again)
		r.runs(2, "compose.override.yaml=")
	})
}

func TestAProjectsIgnoredEnvFileIsAskedFor(t *testing.T) {
	const files = " .gitignore=.env .env=MODE=laptop"
	play(t, func(r *rig) {
		r.project(".gitignore=.env", again)
		r.asks(project+files, source.Request{Name: "shop"}, "/.env")
		r.project(files, source.Request{KeepDotEnv: new(true)})
		r.project(files+"2", again)
		r.runs(3, ".env=MODE=laptop2")
		r.project(files, source.Request{Exclude: []string{"/.env"}})
		r.runs(4, ".env=")
		r.project(files, including(again, "/.env"))
		r.runs(5, ".env=MODE=laptop")
	})
}

func TestExcludingSparesWhatIsTheApplications(t *testing.T) {
	const files = "index.php=1 notes=1 conf=1 a.db=DB:1 media/a=1 up/a.jpg=1"
	play(t, func(r *rig) {
		r.deploy(files, source.Request{PHP: true, Sites: php.Sites, Data: []string{"media"}})
		r.write(r.Mount+"/apps/shop", "conf=mine up/b.jpg=mine")
		r.refuses(files, source.Request{Exclude: []string{"up"}}, "--data up")
		r.deploy(files, source.Request{Exclude: []string{"notes", "conf", "*.db", "media"}})
		r.runs(2, "notes= conf=mine a.db=DB:1 media/a=1 up/a.jpg=1 up/b.jpg=mine")
	})
}

func TestAnExclusionThatHasKeptAFileStillDoes(t *testing.T) {
	play(t, func(r *rig) {
		r.deployAsBefore("index.php=1 .gitignore=wp-config.php wp-config.php=1", php)
		r.deploy("index.php=2", again)
		r.deploy("index.php=3 wp-config.php=2 .honeyantignore=wp-config.php", again)
		r.runs(3, "wp-config.php=1")
		r.deploy("index.php=3", source.Request{Exclude: []string{"wp-config.php"}})
		r.runs(4, "wp-config.php=")
	})
}

func TestTheFileOfVariablesStaysBehindForGood(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 live.env=1", php)
		r.deploy("index.php=1 live.env=1", source.Request{EnvFile: r.source + "/live.env"})
		r.says("Skips    live.env", "Removes  live.env")
		r.deploy("index.php=2 live.env=2", again)
		r.runs(3, "live.env=")
		if slices.Contains(r.sent, "live.env") {
			t.Errorf("sent %q", r.sent)
		}
		r.deploy("index.php=2 live.env=2", source.Request{EnvFile: r.source + "/live.env", Include: []string{"live.env"}})
		r.runs(4, "live.env=2")
	})
}
