package compose

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestOnlyUpOnThisEngineIsUnderstood(t *testing.T) {
	for line, want := range map[string]bool{
		"docker compose up": true, "/bin/docker-compose -p x up web": true, "env A=1 docker compose up": true,
		"": false, "env": false, "up": false, "docker up": false, "./start up": false, "docker run x up": false,
		"docker compose run migrate up": false, "env DOCKER_HOST=x docker compose up": false, "docker-compose -H x up": false,
	} {
		if got := Parse("/app", strings.Fields(line)) != nil; got != want {
			t.Errorf("%q: %v", line, got)
		}
	}
}

func TestAnOverrideKeepsTheOtherFiles(t *testing.T) {
	for _, c := range []struct {
		line, env string
		first     bool
		want      string
	}{
		{line: "up -t 3", want: "-f ./compose.yaml -f ./compose.override.yml -f o up -t 3"},
		{line: "up", first: true, want: "-f ./docker-compose.yml -f ./compose.override.yml -f o up"},
		{line: "--file=a up", env: "COMPOSE_FILE=b", want: "--file=a -f o up"},
		{line: "up", env: "A=1\nexport COMPOSE_FILE='sub/a:b' # two", want: "--env-file ./.env -f sub/a -f b -f o up"},
	} {
		dir := t.TempDir()
		for _, name := range []string{".env", "compose.yaml", "docker-compose.yml", "compose.override.yml"} {
			if err := os.WriteFile(dir+"/"+name, []byte(c.env), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		args := Parse(dir, strings.Fields("docker compose "+c.line)).With(&Config{First: c.first}, "o")
		if got := strings.ReplaceAll(strings.Join(args[2:], " "), dir, "."); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

const printed = `version: '3.9'
services:
  db:
    build: {context: /srv/My.App}
    tmpfs: ["/scratch:size=1m"]
    volumes: ["data:/data:rw", "/opt/a$$b:/conf:ro,z", {type: volume, target: /long}, "far:/far", "theirs:/theirs", "bound:/bound"]
  backup: {image: x, volumes_from: ["service:db:ro"]}
  workers: {image: x, deploy: {replicas: 2}}
  tools: {image: x, profiles: [debug]}
volumes:
  data: {}
  far: {driver: honeyant, driver_opts: {copies: 3}}
  theirs: {external: true, name: shared}
  bound: {driver_opts: {type: none, o: bind, device: /mnt/disk/}}
`

func TestStoresAreThoseOnTheMachine(t *testing.T) {
	c, err := Parse("/srv/My.App", strings.Fields("docker-compose -f a.yml up")).decode([]byte(printed))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range c.Services {
		s.Implied = []string{"/data/", "/scratch", "declared"}
	}
	want := []Store{{Volume: "data", Name: "myapp_data"}, {Path: "/opt/a$b", ReadOnly: true}, {Volume: "db@%2Flong"},
		{Volume: "theirs", Name: "shared", External: true}, {Path: "/mnt/disk"}, {Volume: "db@%2Fdeclared"}}
	if got := c.Stores(); fmt.Sprint(got) != fmt.Sprint(want) || c.Services["db"].Tag != "myapp_db" {
		t.Errorf("%+v, and the image %s", got, c.Services["db"].Tag)
	}
	text, err := c.Override(nil, map[Store]Store{want[1]: {Path: "/srv/$x"}})
	if err != nil || !strings.Contains(string(text), `"/srv/$$x"`) || !strings.Contains(string(text), `"read_only": true`) {
		t.Errorf("%s, %v", text, err)
	}
	for line, services := range map[string]int{"up backup": 2, "--profile debug up": 4, "up --exit-code-from db": 3} {
		c, err := Parse("/srv/app", strings.Fields("docker-compose -f a.yml "+line)).decode([]byte(printed))
		if err != nil || len(c.Services) != services {
			t.Errorf("%s: %+v, %v", line, c, err)
		}
	}
}
