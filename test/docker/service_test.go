package docker_test

import (
	"context"
	"encoding/json"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const serviceProject = `version: "3.8"
services:
  web:
    image: box
    command: [sh, -c, "exec httpd -f -p 127.0.0.1:8080 -h /d"]
    network_mode: host
    restart: always
    stop_signal: SIGKILL
    volumes: [".:/d"]
`

// service runs `docker compose up` as a service of the colony, and takes it from its machine.
func (s *site) service() {
	c, old, next := s.colony, s.three, s.two
	if c.Leader(s.one.Machine) == old.Machine { // an election would only take longer
		old, next = next, old
	}
	def := spec.Service{Path: "/web", Port: 8080, Command: composeUp(), StopSignal: "TERM", StopTimeout: time.Minute, Timeout: 10 * time.Second}
	value, _ := json.Marshal(def)
	store := registry.Client{Call: api.NewClient(s.one.Dir).Call}
	s.one.do("sh", "-ec", `mkdir "$0"; cd "$0"; echo "$1" >docker-compose.yaml; echo welcome >index.html`, s.one.Mount+def.Path, serviceProject)
	c.Must(store.Put(s.Context(), spec.ServiceKey(def.Path), value))
	run := func(m *machine) *localcluster.Process {
		c.Must(spec.AllowedRoles{Services: true}.Save(m.Dir))
		return m.Spawn(m.command(context.Background(), m.Program, "--dir", m.Dir, "service", "run", m.Mount+def.Path), m.Log)
	}
	containers := func(m *machine) string { return m.docker("ps -aq --filter label=com.docker.compose.project=web") }
	servedBy := func(m *machine) {
		c.Until(limit, "the page from "+m.Name, func() bool {
			page, _ := s.one.try("curl", "-sS", "--max-time", "40", "http://"+def.LocalAddress())
			return page == "welcome" && containers(m) != ""
		})
	}

	old.docker("run -d --name bystander --label com.docker.compose.project=other", "exec sleep 9999")
	first := run(old)
	servedBy(old)
	second := run(next)
	old.Cut(true)
	c.Until(limit, "the containers of the machine that is cut off to end", func() bool { return containers(old) == "" })
	servedBy(next)
	old.Cut(false)
	first.Signal(syscall.SIGTERM)
	first.Exited(limit)
	s.want("another project", old.docker("inspect -f {{.State.Running}} bystander"), "true")
	old.docker("rm -f bystander")

	second.Signal(syscall.SIGKILL)
	c.Until(limit, "the containers of a killed runner to end", func() bool { return containers(next) == "" })
	c.Must(store.Put(s.Context(), spec.ServiceKey(def.Path), nil))
}
