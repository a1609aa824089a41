package docker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

const pluginSocket = "/run/docker/plugins/honeyant.sock"

// writer appends its machine's name to a log until it is stopped, whatever errors it gets. It uses
// an old descriptor and a new one in turns.
const writer = `trap exit TERM; exec 3>>/d/log; me=$(hostname)
while :; do echo $me >&3 || echo failed; (echo $me >>/d/log); sleep 0.1; done`

// site is three machines with an engine each.
type site struct {
	*testing.T
	colony          *localcluster.Colony
	one, two, three *machine
}

func newSite(t *testing.T) *site {
	root := engine.Root(t, "docker")
	group := engine.Group(t)
	c := localcluster.New(t, localcluster.Options{Namespaces: true})
	var all []*machine
	for _, base := range c.Machines {
		m := newMachine(base, root, group)
		m.launchEngine()
		all = append(all, m)
	}
	t.Cleanup(func() {
		for _, m := range all {
			if raw, _ := os.ReadFile(m.engineLog()); t.Failed() {
				t.Logf("engine of %s:\n%s", m.Name, raw[max(0, len(raw)-2000):])
			}
			m.Kill() // with its engine and containers
		}
	})
	c.Found()
	store := registry.Client{Call: api.NewClient(all[0].Dir).Call}
	c.Must(spec.Conversion{Done: true}.Save(t.Context(), store)) // or its services would count as older ones
	image := engine.Image(t, root, "mkdir seed; echo from the image >seed/file; chown -R 999 seed"+sqlite)
	for _, m := range all {
		m.awaitEngine()
		m.do("docker", "import", image, "box")
	}
	return &site{T: t, colony: c, one: all[0], two: all[1], three: all[2]}
}

func TestDocker(t *testing.T) {
	s := newSite(t)
	c := s.colony
	type part struct {
		name string
		run  func()
	}
	parts := []part{
		{"unused", s.unused}, {"swarm", s.swarm}, // first: nobody may have used the driver of their engines
		{"options", s.options}, {"page", s.driverPage}, {"mapping", s.mapping}, {"trash", s.trash}, {"compose", s.compose},
		{"shared", s.shared}, {"service", s.service}, {"local writes", s.localWrites}, {"volumes move", s.volumesMove}, {"unwatched volumes", s.unwatchedVolumes},
		{"deployed", s.deployed}, {"tools", s.tools}, {"restore beside", s.restoreBeside}, {"backup", s.backup},
		{"database", s.database}, {"one machine", s.oneMachine}, {"crash", s.crash}, {"cut", s.cut}, {"engine dies", s.engineDies},
		{"restart", s.restart}, {"stopped", s.stopped}, {"engine first", s.engineFirst}, {"off", s.off}, {"released", s.released},
	}
	if everyCommand {
		parts = []part{{"database", s.database}, {"database in Compose", s.databaseInCompose},
			{"database in docker compose", s.databaseInComposePlugin}, {"seeding", s.seeding}, {"service", s.service},
			{"volumes move", s.volumesMove}, {"unwatched volumes", s.unwatchedVolumes}, {"images follow", s.imagesFollow},
			{"rebuilds", s.rebuilds}, {"deployed", s.deployed},
			{"confined", s.confined}} // last: it leaves an engine dead
	}
	for _, part := range parts {
		if !t.Run(part.name, func(t *testing.T) { s.T, c.T = t, t; part.run() }) {
			break
		}
	}
	c.T = t
}

func (s *site) want(what, got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("%s: %q, want %q", what, got, want)
	}
}

func (s *site) owner(volume string) string {
	o, err := api.NewClient(s.one.Dir).Ownership(s.Context(), s.one.volume(volume))
	s.colony.Must(err)
	return o.Name
}

// composeFile has a service that writes a line into a volume.
func (s *site) composeFile(image, extra string) string {
	file := filepath.Join(s.TempDir(), "compose.yaml")
	s.colony.Must(os.WriteFile(file, []byte(`version: "3.8"
volumes:
  data:
    driver: honeyant
    driver_opts: {size: 10MiB, copies: 3}
services:
  app:
    image: `+image+`
    command: [sh, -c, "echo done >>/d/log"]
    volumes: ["data:/d"]
`+extra), 0o644))
	return file
}

// Swarm gives a task only to an engine that has loaded the driver.
func (s *site) swarm() {
	s.colony.Until(limit, "the engine to know the driver", func() bool { return strings.Contains(s.two.docker("info -f {{.Plugins.Volume}}"), "honeyant") })
	host, _, _ := strings.Cut(s.one.Address, ":")
	s.one.docker("swarm init --advertise-addr " + host)
	s.two.docker("swarm join --token " + s.one.docker("swarm join-token -q worker") + " " + host + ":2377")
	image := s.two.docker("image inspect -f {{.Id}} box") // Swarm would try to pull a name
	s.one.docker("stack deploy --resolve-image never stack -c", s.composeFile(image, `    networks: [host]
    deploy:
      restart_policy: {condition: none}
      placement: {constraints: [node.role==worker]}
networks:
  host: {external: true}
`))
	s.three.await("stack_data/log", "done")
	s.want("options", s.three.docker("volume inspect -f {{.Status.size}},{{.Status.copies}} stack_data"), "10 MiB,3")
	s.two.docker("swarm leave")
	s.one.docker("swarm leave --force")
}

func (s *site) options() {
	s.one.docker("volume create -d honeyant -o size=2MiB -o copies=3 data")
	s.want("on another machine", s.two.docker("volume inspect -f {{.Driver}},{{.Scope}},{{.Mountpoint}} data"), "honeyant,global,"+s.two.volume("data"))
	s.want("list", s.three.docker("volume ls -q"), "data\nstack_data")
	var policy api.PolicyStatus
	if s.two.JSON(&policy, "policy", "get", s.two.volume("data")); policy.Copies != 3 {
		s.Errorf("policy: %+v", policy)
	}
	s.two.refuses("quota exceeded", "run --rm -v data:/seed", "dd if=/dev/zero of=/seed/large bs=1M count=3")
	s.want("seeded", s.three.docker("run --rm -u 999 -v data:/d", "rm /d/large && cat /d/file"), "from the image")
	s.one.refuses(`unknown option "sise" (did you mean size?)`, "volume create -d honeyant -o sise=1GB bad")
	s.one.refuses("want 1 to 8", "volume create -d honeyant -o copies=many bad")
	s.one.refuses("no name for a volume", "volume create -d honeyant ../bad")
	s.want("after the refusals", s.one.do("ls", "-A", s.one.volume("")), "data\nstack_data")
}

// The daemon's mounts allow ID mapping. Debian 12's mount(8) and Docker cannot ask for it.
// filesystem/fuse tests what a mapping does.
func (s *site) mapping() {
	const script = `import ctypes, os, subprocess, sys
if tuple(map(int, os.uname().release.split(".")[:2])) < (6, 12): sys.exit()
libc = ctypes.CDLL(None, use_errno=True)
child = subprocess.Popen(["unshare", "-r", "sh", "-c", "echo; read x"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
child.stdout.readline()
attr = (ctypes.c_uint64 * 4)(0x100000, 0, 0, os.open(f"/proc/{child.pid}/ns/user", os.O_RDONLY)) # MOUNT_ATTR_IDMAP
tree = libc.syscall(428, -100, sys.argv[1].encode(), 1) # open_tree
if libc.syscall(442, tree, b"", 0x1000, attr, ctypes.c_size_t(32)): sys.exit(os.strerror(ctypes.get_errno())) # mount_setattr`
	for _, m := range []*machine{s.one, s.two} {
		m.do("python3", "-c", script, m.volume("data"))
	}
}

func (s *site) trash() {
	s.one.docker("volume rm data")
	s.two.refuses("No such volume", "volume inspect data")
	s.two.OK("restore", s.two.volume("data"))
	s.want("restored", s.three.docker("run --rm -v data:/d", "cat /d/file"), "from the image")
	s.want("its size", s.one.docker("volume inspect -f {{.Status.size}} data"), "2.0 MiB")
}

func (s *site) compose() {
	s.one.do("docker-compose", "-p", "project", "-f", s.composeFile("box", "    network_mode: host\n"), "up")
	s.want("on another machine", s.two.read("project_data/log"), "done")
	s.want("its size", s.two.docker("volume inspect -f {{.Status.size}} project_data"), "10 MiB")
}

func (s *site) shared() {
	s.one.docker("volume create -d honeyant -o shared=true both")
	s.one.docker("run -d --name shared -v both:/d", writer)
	s.one.await("both/log", "n1")
	s.two.docker("run --rm -v both:/d", "hostname >>/d/log")
	s.one.await("both/log", "n2\nn1")
	s.two.refuses("in use on n1, by a", "volume rm both")
	s.one.docker("rm -f shared")
	s.two.docker("volume rm both")
	s.one.docker("run -d --name orphan -v project_data:/d", "exec sleep 9999") // for engineDies
}

func (s *site) oneMachine() {
	s.two.docker("run -d --name first -v data:/d", writer)
	s.two.docker("run --rm -v data:/d", "true") // the same machine may, and does not release it
	second := make(chan error, 1)
	go func() {
		out, err := s.three.try(dockerLine("run --rm -v data:/d", []string{"hostname >>/d/log"})...)
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		second <- err
	}()
	s.colony.Until(limit, "the second container", func() bool { return s.three.docker("ps -aq") != "" })
	if out, err := s.one.try("sh", "-c", "echo intruder >>"+s.one.volume("data/log")); err == nil {
		s.Errorf("another machine writes to a volume in use: %s", out)
	}
	s.want("the owner", s.owner("data"), "n2")
	s.want("errors of the first", s.two.docker("logs first"), "")
	s.two.docker("rm -f first")
	s.colony.Must(<-second)
	s.want("writers", writers(s.one.read("data/log")), "n2 n3")
	s.want("the owner without a container", s.owner("data"), "")
}

// writers returns the machines in a log, in the order of their turns.
func writers(log string) string { return strings.Join(slices.Compact(strings.Fields(log)), " ") }

func (s *site) crash() {
	s.two.docker("run -d --name last -v data:/d", writer)
	s.two.Crash()
	s.two.Start()
	before := len(s.two.read("data/log"))
	s.colony.Until(limit, "more lines", func() bool { return len(s.two.read("data/log")) > before })
	s.want("errors after a crash of the daemon", s.two.docker("logs last"), "")
	s.two.docker("rm -f last")
	s.want("the owner after that", s.owner("data"), "")
}

func (s *site) cut() {
	old, next := s.three, s.colony.Leader(s.one.Machine) // an election would only take longer
	if next == old.Machine {
		old = s.two
	}
	s.one.docker("volume create -d honeyant moving")
	old.docker("run -d --name old -v moving:/d", writer)
	s.one.await("moving/log", old.Name)
	old.Cut(true)
	s.one.docker("run -d --name new -v moving:/d", writer)
	s.one.await("moving/log", "n1")
	old.Cut(false)
	refused := func() int { return strings.Count(old.docker("logs old"), "failed") }
	s.colony.Until(limit, "the old container to get errors", func() bool { return refused() >= 3 })
	s.one.docker("rm -f new")
	before := refused()
	s.colony.Until(limit, "errors even without an owner", func() bool { return refused() >= before+5 })
	old.docker("rm -f old")
	s.want("writers", writers(s.one.read("moving/log")), old.Name+" n1")
}

// An engine that dies with its container never says Unmount.
func (s *site) engineDies() {
	s.colony.Until(limit, "the daemon to see the container", func() bool { return s.one.hasSeen("project_data") })
	s.want("the owner", s.owner("project_data"), "n1")
	s.one.killEngineAnd("orphan")
}

// released comes last, so that other parts fill the wait.
func (s *site) released() {
	s.colony.Until(limit, "the release of the dead engine's volume", func() bool { return s.owner("project_data") == "" })
}

func (s *site) engineFirst() {
	m := s.two
	m.docker("run -d --restart always --name boot -v data:/d", "trap exit TERM; echo start >>/d/starts; sleep 9999 & wait")
	m.await("data/starts", "start")
	m.stopEngine()
	m.Stop()
	if m.has(pluginSocket) {
		s.Error("a stopped daemon leaves its socket behind")
	}
	m.launchEngine()
	s.colony.Until(limit, "the engine to miss the driver", func() bool {
		log, _ := os.ReadFile(m.engineLog())
		return strings.Contains(string(log), "Unable to locate plugin: honeyant")
	})
	m.Start()
	s.one.await("data/starts", "start\nstart")
}

func (s *site) off() {
	m := s.three
	offers := func() bool {
		m.Stop()
		m.Start()
		answer, _ := m.askDriver("Plugin.Activate") // its socket comes before the daemon's own
		return strings.Contains(answer, "VolumeDriver")
	}
	if !offers() {
		s.Error("the daemon does not offer the driver")
	}
	m.Enter = m.enter[:slices.Index(m.enter, "env")]
	if offers() {
		s.Error("the daemon of an ordinary test offers the driver")
	}
	if _, err := os.Stat(m.namesFile()); err == nil {
		s.Error("a driver that is off keeps the colony's names from the engine")
	}
	m.Enter = m.enter
	if m.Configure(func(c *config.Config) { c.Docker = false }); offers() {
		s.Error("docker = false offers the driver")
	}
}
