package docker_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

const contractProject = `services:
  web:
    build: .
    user: node
    command: [sh, -c, "echo $$(cat /app/code) $$KEY $$MODE $$(id -u) $$SEALED $$(cat /project/.env) $$(ls -d /other) >/project/made/seen; exec sleep 9999"]
    env_file: .env
    environment: {MODE: file}
    stop_signal: SIGKILL
    volumes: [".:/project", "./made:/made"]
  once: {image: box, command: [sh, -c, 'test -z "$$KEY"']}
`

// TestDockersContract takes a project from the rules of 0.7.0 to Docker's, under both Composes.
func TestDockersContract(t *testing.T) {
	if !everyCommand {
		t.Skip("takes minutes: run make suite NAME=compose")
	}
	s := newSite(t)
	d := s.newDeployedApp()
	release := func(project, code string) spec.Release {
		build := "FROM box\nRUN mkdir -p /app /root /etc && echo node:x:1000:1000::/:/bin/sh >>/etc/passwd && head -c 99999 /dev/urandom >/base\nRUN echo " + code + " >/app/code\n"
		return d.releaseOf(project, build, spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp, DotEnv: true},
			Env: map[string]string{"KEY": "a$b", "MODE": "colony"}})
	}
	define := func(project, code string) { d.define(release(project, code)) }
	shows := func(code string) {
		s.Helper()
		d.until("<"+code+" a$b file 1000 yes SEALED=yes>", func() string { return "<" + d.file("made/seen") + ">" })
	}
	const web = "ps -q --filter label=com.docker.compose.service=web"
	inside := func(m *machine, script string) { m.docker("exec -u 0 "+m.docker(web)+" sh -ec", script) }

	define(contractProject, "one")
	d.run(s.three, s.three.Program)
	shows("one")
	d.run(s.two, s.two.Program)
	s.want("the log's limit", s.three.docker("inspect -f {{.HostConfig.LogConfig.Config}} "+s.three.docker(web)), "map[max-file:3 max-size:10m]")
	inside(s.three, `echo ls >/root/.bash_history; echo 'services: {web: {volumes: ["/opt:/other:ro"]}}' >/project/compose.override.yaml`)
	d.says(s.two, "lacks []; local []; tried true")
	d.moveTo(s.two)
	s.colony.Until(limit, "the container on n2", func() bool { return s.two.docker(web) != "" })
	d.says(s.two, "local []; tried true; faults []")
	s.want("the mounts after a container's override", s.two.docker("inspect -f", "{{len .Mounts}}", s.two.docker(web)), "3") // with the .env

	inside(s.two, "echo precious >/app/server.log")
	d.data("--ignore", "/unused") // which brings the next look forward
	d.says(s.two, "/app in the container web")
	if out, _ := s.one.try(s.one.Program, "--dir", s.one.Dir, "service", "data", d.dir(s.one), "--move-in"); !strings.Contains(out, "/app/code") {
		s.Errorf("a volume would hide the code: %s", out)
	}
	define(contractProject, "two") // as a rollback does
	shows("two")
	s.want("what was in the container", s.two.do("sh", "-c", `cat "$0"/.service/replaced/containers-*/web-*/app/server.log`, d.dir(s.two)), "precious")
	d.says(s.three, "lacks []; local []; tried true")

	d.data("--disposable")
	inside(s.two, `echo x >/app/server.log; mkdir /state; printf 'SQLite format 3\0rows' >/state/db`)
	d.data("--ignore", "/unused2")
	d.says(s.two, "n2: /state in the container web")
	d.says(s.three, "its data are on the disk of n2")
	d.data("--move-in")
	d.says(s.three, "lacks []")
	define(contractProject+"  worker: {image: box, restart: always, command: [sh, -c, exit 3]}\n", "three")
	shows("three")
	s.colony.Until(limit, "the new container", func() bool { return s.two.docker(web) != "" })
	inside(s.two, "grep -q rows /state/db")
	d.says(s.two, "faults [{The container worker keeps crashing, with code 3.")

	_, err := spec.UpdateData(t.Context(), d.store, d.path, func(r *spec.DataRecord) error { // as the --move-in of 0.7.0
		r.Moved = []string{compose.Anonymous("web", "/app"), compose.Anonymous("web", "/uploads")}
		return nil
	})
	s.colony.Must(err)
	s.colony.Must(supervisor.PrepareImages(t.Context(), d.store.Call, release(contractProject, "three")))
	if err := supervisor.PrepareImages(t.Context(), d.store.Call, release(contractProject, "four")); err == nil || !strings.Contains(err.Error(), "would hide them") {
		s.Errorf("new code below a volume: %v", err)
	}
}
