package compose

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func appLine(t *testing.T, dir, project string, app App) *AppLine {
	t.Helper()
	if err := os.WriteFile(dir+"/compose.yaml", []byte(project), 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := app.line(dir, []string{"docker-compose"})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

const printedApp = `services:
  web:
    image: redis/insight
    pull_policy: always
    environment: &same {OWN: 1e3}
    ports: ["443:443/tcp", {published: "80", target: 8080, protocol: tcp}, {published: 222, target: 22}]
  worker: {build: ., environment: *same, expose: ["9000"]}
  db: {image: "docker.io/library/mariadb:11"}
`

func TestAnAppGetsItsVariablesAndItsPort(t *testing.T) {
	env := map[string]string{"OWN": "x", "KEY": "a$b\n", "PORT": "80", "PATH": "/x", "COMPOSE_PROFILES": "", "no name": ""}
	l := appLine(t, t.TempDir(), `services: {web: {ports: ["$PORT:8080"]}}`, App{Name: "shop", Env: env, Port: 8090})
	if got := fmt.Sprintf("%q", l.Env); got != `["COMPOSE_PROFILES=" "KEY=a$b\n" "OWN=x" "PORT=80"]` {
		t.Errorf("Compose gets %s", got)
	}
	text, err := l.adapt([]byte(printedApp))
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []any
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil || strings.Contains(string(text), "pull_policy") {
		t.Fatalf("%v:\n%s", err, text)
	}
	for name, want := range map[string]string{
		"web":    "{map[KEY:a$$b\n OWN:1e3] [map[published:222 target:22] 127.0.0.1:8090:8080]}",
		"worker": "{map[KEY:a$$b\n OWN:1e3] []}",
		"db":     "{map[] []}",
	} {
		if got := fmt.Sprint(file.Services[name]); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	l.app.Port = 9000
	if text, err := l.adapt([]byte(printedApp)); err != nil || !strings.Contains(string(text), "127.0.0.1:9000:9000") {
		t.Errorf("a port that is only exposed: %v:\n%s", err, text)
	}
}

func TestAnAppLeavesAProjectOfItsNameAlone(t *testing.T) {
	l := appLine(t, t.TempDir(), "services: {web: {}}", App{Name: "shop"})
	whole, err := l.From(t.TempDir()+"/whole.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{l.Args(), whole.Args()} {
		p := Of(l.Dir, args)
		if p.Name != "honeyant-shop" || p.has(map[string]string{nameLabel: "shop", dirLabel: "/home/anna/shop"}) {
			t.Errorf("%q takes the containers of another directory", args)
		}
	}
}

func TestAnEnvFileHasNoValuesAndReplacesNone(t *testing.T) {
	dir := t.TempDir()
	provided := func(project, name string) string {
		if err := appLine(t, dir, project, App{Env: map[string]string{name: "secret"}}).ProvideEnvFile(); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(dir + "/.env")
		return string(text)
	}
	const needs, needsNone = "services: {a: {env_file: .env}}", "services: {a: {}}"
	for _, step := range [][3]string{{needsNone, "A", ""}, {needs, "A", envFileHead + "A\n"}, {needs, "B", envFileHead + "B\n"}, {needsNone, "B", ""}} {
		if got := provided(step[0], step[1]); got != step[2] {
			t.Errorf("%q: %q", step, got)
		}
	}
	if err := os.WriteFile(dir+"/.env", []byte("OWN=1"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := provided(needs, "A") + provided(needsNone, "A"); got != "OWN=1OWN=1" {
		t.Errorf("the application's own file: %q", got)
	}
}

func TestAServiceComesAfterThoseThatItNeeds(t *testing.T) {
	c := Config{Services: map[string]*Service{"app": {DependsOn: words{"base", "absent"}}, "base": {}, "cron": {}}}
	if got := fmt.Sprint(c.InOrder()); got != "[base app cron]" {
		t.Error(got)
	}
}

func TestContainersGetWhatTheirFileGivesThem(t *testing.T) {
	const project = `services:
  web: {env_file: .env, environment: [MODE=web]}
  sandbox: {}
  db: {image: postgres}
`
	const printed = `services:
  web: {environment: {MODE: web, KEY: file, CACHE: here, DB_HOST: laptop}}
  sandbox: {}
  db: {image: postgres}
`
	own := &OwnVariables{Shared: []string{"DB_HOST"}, Translate: strings.NewReplacer("here", "there").Replace}
	l := appLine(t, t.TempDir(), project, App{Env: map[string]string{"MODE": "all", "KEY": "a$b", "DB_HOST": "colony"}, Own: own})
	text, err := l.adapt([]byte(printed))
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct{ Environment map[string]string }
	}
	const want = "map[db:{map[]} sandbox:{map[DB_HOST:colony]} web:{map[CACHE:there DB_HOST:colony KEY:a$$b MODE:web]}]"
	if err := yaml.Unmarshal(text, &file); err != nil || fmt.Sprint(file.Services) != want {
		t.Errorf("%v, %v", file.Services, err)
	}
}
