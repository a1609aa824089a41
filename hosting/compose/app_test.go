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
	l := appLine(t, t.TempDir(), `services: {web: {ports: ["$PORT:8080"]}}`, App{Name: "shop", Env: env, Port: 8090, AllVariables: true})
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
		"web":    "{map[KEY:a$$b\n OWN:1e3] [127.0.0.1:222:22/tcp 127.0.0.1:8090:8080]}",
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
	whole, err := l.From(l.Dir, t.TempDir()+"/whole", nil)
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

func TestAnEnvFileGetsNoValuesAndLeavesTheStoreAlone(t *testing.T) {
	dir, stored := t.TempDir(), t.TempDir()+"/sum"
	must(t, os.WriteFile(stored, []byte("OWN=1"), 0o600))
	must(t, os.Symlink(stored, dir+"/.env"))
	appLine(t, dir, "services: {a: {env_file: .env}}", App{Env: map[string]string{"A": "secret"}})
	for file, want := range map[string]string{dir + "/.env": "OWN=1\nA\n", stored: "OWN=1"} {
		if text, _ := os.ReadFile(file); string(text) != want {
			t.Errorf("%s has %q", file, text)
		}
	}
}

func TestALogGetsALimitUnlessItsContainerIsKept(t *testing.T) {
	const printed = `services:
  plain: {}
  kept: {}
  own: {logging: {options: {max-size: 1g}}}
  remote: {logging: {driver: syslog}}
`
	for driver, want := range map[string]int{"json-file": 1, "journald": 0} {
		l := appLine(t, t.TempDir(), printed, App{Logs: &Logs{driver: driver, older: []string{"kept"}}})
		text, err := l.adapt([]byte(printed))
		plain, others, _ := strings.Cut(string(text), "kept:")
		if err != nil || strings.Count(plain, `"max-size": "10m"`) != want || strings.Contains(others, "10m") {
			t.Errorf("with %s: %v:\n%s", driver, err, text)
		}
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
  web: {environment: {MODE: web, KEY: a$$b, CACHE: here, DB_HOST: colony}}
  sandbox: {}
  db: {image: postgres}
`
	env := map[string]string{"MODE": "all", "KEY": "a$b", "DB_HOST": "colony"}
	l := appLine(t, t.TempDir(), project, App{Env: env, Shared: []string{"DB_HOST"}, Translate: strings.NewReplacer("here", "there").Replace})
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
