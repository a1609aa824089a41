package docker_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// Each start adds its machine to a log in each volume, and then copies the logs to the file "seen".
// The image declares /declared.
const dataProject = `services:
  web:
    image: notes
    command: [sh, -c, "for d in $PLACES; do hostname >>$$d/log; all=$$all$$(cat $$d/log),; done; echo $$(cat /edition) $$all >/out/seen; exec sleep 9999"]
    network_mode: host
    restart: always
    stop_signal: SIGKILL
    volumes: ["data:/seed", /anonymous, "./out:/out", "/etc/localtime:/zone"]
volumes:
  data:
`

// app is a service of the colony on two machines.
type app struct {
	*site
	path    string
	runners []*localcluster.Process
}

func composeUp() []string {
	if composePlugin != "" {
		return []string{composePlugin, "up"}
	}
	return []string{"docker-compose", "up"}
}

// newApp runs a script in the new directory, with dataProject as $1.
func (s *site) newApp(def spec.Service, script string) *app {
	a := &app{site: s, path: def.Path}
	def.StopSignal, def.StopTimeout, def.Timeout = "TERM", time.Minute, cmp.Or(def.Timeout, time.Minute)
	value, _ := json.Marshal(def)
	s.one.do("sh", "-ec", `mkdir -m 755 "$0"; cd "$0"; mkdir -m 777 out; `+script, a.dir(s.one), dataProject)
	store := registry.Client{Call: api.NewClient(s.one.Dir).Call}
	s.colony.Must(store.Put(s.Context(), spec.ServiceKey(def.Path), value))
	s.two.OK("node", "allow", "services")
	s.three.OK("node", "allow", "services")
	s.Cleanup(func() {
		a.stop()
		s.colony.Must(store.Put(context.Background(), spec.ServiceKey(def.Path), nil))
	})
	return a
}

func (a *app) dir(m *machine) string { return m.Mount + a.path }

// run supervises a runner.
func (a *app) run(m *machine, program string) *localcluster.Process {
	const loop = `trap 'kill $!; wait; exit' TERM; while :; do "$@" & wait; sleep 0.2; done`
	p := m.Spawn(m.command(context.Background(), "sh", "-c", loop, "sh", program, "--dir", m.Dir, "service", "run", a.dir(m)), m.Log)
	a.runners = append(a.runners, p)
	return p
}

func (a *app) stop() {
	for _, p := range a.runners {
		p.Signal(syscall.SIGTERM)
	}
	for _, p := range a.runners {
		p.Exited(limit)
	}
}

func (a *app) data(args ...string) string {
	a.Helper()
	return a.one.do(slices.Concat([]string{a.one.Program, "--dir", a.one.Dir, "service", "data", a.dir(a.one)}, args)...)
}

// until waits for a text, and logs what it sees meanwhile.
func (a *app) until(want string, look func() string) {
	a.Helper()
	var last string
	a.colony.Until(limit, fmt.Sprintf("%q", want), func() bool {
		if now := look(); now != last {
			last = now
			a.Log(now)
		}
		time.Sleep(200 * time.Millisecond)
		return strings.Contains(last, want)
	})
}

func (a *app) says(m *machine, want string) {
	a.Helper()
	a.until(want, func() string {
		var all []spec.Machine
		_ = api.NewClient(m.Dir).Call(a.Context(), "hosting.machines", nil, &all) // it is asked again
		for _, one := range all {
			for _, r := range one.Report.Services {
				if one.Name == m.Name && r.Path == a.path {
					return fmt.Sprintf("%s lacks %v; local %v; tried %v; faults %v", m.Name, r.Lacks, r.LocalData, r.Tried, r.Faults)
				}
			}
		}
		return ""
	})
}

func (a *app) sees(want string) {
	a.Helper()
	a.until("<"+want+">", func() string {
		seen, _ := a.one.try("cat", a.dir(a.one)+"/out/seen")
		return "<" + seen + ">"
	})
}

func (a *app) awaitStandby(m *machine) {
	a.Helper()
	a.colony.Until(limit, m.Name+" to stand by", func() bool {
		var all []api.ServiceStatus
		_ = api.NewClient(m.Dir).Call(a.Context(), "service.ls", nil, &all) // it is asked again
		return slices.ContainsFunc(all, func(s api.ServiceStatus) bool { return s.Path == a.dir(m) && len(s.Standby) > 0 })
	})
}

func (a *app) moveTo(m *machine) {
	a.Helper()
	a.says(m, "lacks []")
	a.awaitStandby(m)
	m.do(m.Program, "--dir", m.Dir, "service", "handover", a.dir(m), "--to", m.Name)
}

func (s *site) importNotes(m *machine, edition string) {
	image := engine.Image(s.T, engine.Root(s.T, "docker"), "mkdir seed; echo seed >seed/log; chown 999 seed; echo "+edition+" >edition")
	m.do("docker", "import", "-c", "VOLUME /declared", image, "notes")
}

// A published file needs no step. The stand-by's image has the same name, and is another.
func (s *site) volumesMove() {
	s.importNotes(s.three, "old")
	s.importNotes(s.two, "new")
	a := s.newApp(spec.Service{Path: "/fresh", Command: composeUp()}, `echo "$1" >compose.yaml; echo 'PLACES=/seed /anonymous /declared' >.env`)
	a.run(s.two, s.two.Program)
	third := a.run(s.three, s.three.Program)
	a.sees("new seed n2,n2,n2,")
	a.says(s.three, "lacks []; local []; tried true")
	a.says(s.two, "lacks []; local []")
	a.moveTo(s.three)
	a.sees("new seed n2 n3,n2 n3,n2 n3,")
	s.want("the owner from the image", s.one.do("stat", "-c%u", a.dir(s.one)+"/.service/volumes/data"), "999")
	s.want("the name for others", s.three.do(strings.Fields("docker run --rm --network host notes cat /edition")...), "old")

	inside := func(m *machine, script string) string {
		return m.docker("exec "+m.docker("ps -q --filter label=com.docker.compose.project=fresh")+" sh -ec", script)
	}
	inside(s.three, "mkdir -p /app/state /logs; echo precious >/app/state/file; chown 7 /app/state/file; echo x | tee /tmp/x /logs/x")
	a.data("--ignore", "/logs") // which also brings the next look forward
	third.Signal(syscall.SIGTERM)
	third.Exited(limit)
	policy := func() string {
		return s.three.docker("inspect -f {{.State.Running}},{{.HostConfig.RestartPolicy.Name}} " + s.three.docker("ps -aq --filter label=com.docker.compose.project=fresh"))
	}
	s.want("the container that is kept", policy(), "false,no")
	a.says(s.two, "on the disk of n3: /app in the container web")
	a.run(s.three, s.three.Program)
	a.sees("new seed n2 n3 n3,n2 n3 n3,n2 n3 n3,")
	s.want("after the restart", policy()+" "+inside(s.three, "cat /app/state/file"), "true,always precious")
	a.says(s.three, "n3: /app in the container web Move")
	s.importNotes(s.three, "newest")
	a.data("--move-in")
	a.sees("newest seed n2 n3 n3 n3,n2 n3 n3 n3,n2 n3 n3 n3,")
	a.moveTo(s.two)
	a.sees("newest seed n2 n3 n3 n3 n2,n2 n3 n3 n3 n2,n2 n3 n3 n3 n2,")
	s.want("what was in the container", inside(s.two, "cat /app/state/file; stat -c%u /app/state/file"), "precious\n7")
}

// A command that nobody has watched has filled local volumes, and the stand-by has an older one.
func (s *site) unwatchedVolumes() {
	s.importNotes(s.two, "new")
	s.three.docker("run --rm -v stored_data:/d", "echo stale >/d/log")
	a := s.newApp(spec.Service{Path: "/stored", Command: composeUp()}, `echo "$1" >compose.yaml; echo 'PLACES=/seed /media' >.env
		echo 'services: {web: {volumes: ["/opt/media:/media"]}}' >compose.override.yaml`)
	line := slices.Concat([]string{s.two.Program, "--dir", s.two.Dir, "run", "--one", a.dir(s.two), "--", "env", "-C", a.dir(s.two)}, composeUp())
	older := s.two.Spawn(s.two.command(context.Background(), line...), s.two.Log)
	a.sees("new seed n2,n2,")
	a.run(s.three, s.three.Program)
	a.says(s.three, "its data on the disk of n2")
	older.Signal(syscall.SIGTERM)
	older.Exited(limit)
	a.says(s.three, "Let it run on n2")
	a.run(s.two, s.two.Program)
	a.sees("new seed n2 n2,n2 n2,")
	a.says(s.two, "the volume data (")
	a.data("--move-in")
	a.sees("new seed n2 n2 n2,n2 n2 n2,")
	a.says(s.two, "local []")
	a.moveTo(s.three)
	a.sees("new seed n2 n2 n2 n3,n2 n2 n2 n3,")
	s.want("the original", s.two.docker("run --rm -v stored_data:/d", "cat /d/log"), "seed\nn2\nn2")
}

// A plain command saves in a directory and in a single file. It writes a third only as it stops.
// Its pid file and its lock are no data.
func (s *site) localWrites() {
	const script = `trap 'echo $(cat /opt/late/log) stop >/opt/late/log; exit' TERM
		echo $$ >/opt/app.pid; : >/opt/lock
		mkdir -p /opt/notes/deep /opt/late; hostname >>/opt/notes/deep/log; hostname >>/opt/single
		echo $(id -u) $(cat /opt/notes/deep/log),$(cat /opt/single),$(cat /opt/late/log) >out/seen; sleep 9999 & wait`
	s.two.do("chmod", "777", "/opt")
	s.three.do("sh", "-ec", "chmod 777 /opt; mkdir -p /opt/notes/deep; echo stale | tee /opt/notes/deep/log /opt/single")
	a := s.newApp(spec.Service{Path: "/plain", User: "1234", UID: 1234, GID: 1234, Command: []string{"sh", "-c", script}}, "")
	a.run(s.two, s.two.Program)
	a.sees("1234 n2,n2,")
	s.two.do("sh", "-c", "echo x >/opt/bystander")
	a.run(s.three, s.three.Program)
	a.says(s.two, "on the disk of n2: /opt/notes, /opt/single Move them into the colony, which restarts it: honeyant service data "+a.dir(s.two)+" --move-in")
	a.says(s.three, "its data are on the disk of n2")
	if out := a.data("--move-in"); strings.Contains(out, "bystander") || !strings.Contains(out, "No data on a local disk") {
		s.Errorf("after the move:\n%s", out)
	}
	a.sees("1234 n2 n2,n2 n2,stop")
	a.moveTo(s.three)
	a.sees("1234 n2 n2 n3,n2 n2 n3,stop stop")
	a.says(s.three, "local []")
	s.want("what other programs see", s.three.do("sh", "-c", "cat /opt/notes/deep/log /opt/single.moved-*"), "stale\nstale")
}

const imagesProject = `services:
  pulled:
    image: %s/pulled
    command: [sh, -c, "hostname >>/d/log; sync /d/log /d; echo $$(cat /d/log) >/out/seen; exec sleep 9999"]
    network_mode: host
    stop_signal: SIGKILL
    volumes: ["theirs:/d", "./out:/out"]
  built: {build: ./source, command: [sleep, "9999"], network_mode: host, stop_signal: SIGKILL}
volumes:
  theirs: {external: true}
`

// No machine has the images yet. One has the external volume, and is cut off in the end.
func (s *site) imagesFollow() {
	host := s.colony.Serve(engine.Registry(s.T, engine.Image(s.T, engine.Root(s.T, "docker"), "touch pulled"), nil))
	s.three.docker("run --rm -v theirs:/d", "echo before >/d/log")
	a := s.newApp(spec.Service{Path: "/images", Command: composeUp(), Timeout: 20 * time.Second},
		`mkdir source; printf 'FROM box\nCOPY Dockerfile /\n' >source/Dockerfile; echo '`+fmt.Sprintf(imagesProject, strings.TrimPrefix(host, "http://"))+`' >compose.yaml`)
	a.run(s.three, s.three.Program)
	a.run(s.two, s.two.Program)
	a.sees("before n3")
	a.data("--move-in")
	a.sees("before n3 n3")
	a.says(s.two, "lacks []; local []; tried true")
	s.want("saved images", s.one.do("sh", "-c", `ls "$0"/.service/images | wc -l`, a.dir(s.one)), "1")
	a.awaitStandby(s.two)
	s.three.Cut(true)
	defer s.three.Cut(false)
	a.sees("before n3 n3 n2")
}

// Compose builds at each start, and so decides only after the launch whether the container stays.
func (s *site) rebuilds() {
	const project = `services:
  web:
    build: ./source
    command: [sh, -c, "mkdir -p /state; cat /edition >>/state/log; echo $$(cat /state/log) >/out/seen; exec sleep 9999"]
    network_mode: host
    stop_signal: SIGKILL
    volumes: ["./out:/out"]
`
	a := s.newApp(spec.Service{Path: "/rebuilt", Command: append(composeUp(), "--build")},
		`mkdir source; printf 'FROM box\nCOPY edition /\n' >source/Dockerfile; echo a >source/edition; echo '`+project+`' >compose.yaml`)
	start := func(want string) {
		a.run(s.two, s.two.Program)
		a.sees(want)
		a.stop()
	}
	start("a")
	start("a a")
	s.two.do("sh", "-c", `echo b >"$0"/source/edition`, a.dir(s.two))
	start("b")
	copies := s.two.do("sh", "-c", `echo $(cat "$0"/.service/replaced/containers-*/web-*/state/log)`, a.dir(s.two))
	s.want("the only copy", copies, "a a")
}
