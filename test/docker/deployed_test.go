package docker_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/host/firewall"
)

// The containers have an ordinary bridge. Each tells the variables that it has got.
const deployedProject = `services:
  web:
    build: .
    command:
      - sh
      - -c
      - |
        printf %s "$$ODD" | base64 -w0 >/out/odd; cat /id >/out/id; hostname >>/data/starts
        echo $$(cat /edition) $$GREETING $$OWN $$NUMBER $$(wget -qO- http://$$DB_HOST:$$DB_PORT) $$(ls -A /context) $$(wc -l </data/starts) >/out/seen
        exec sleep 9999
    environment: {OWN: "${NEEDED:?}", GREETING: null}
    ports: ["80:80"]
    stop_signal: SIGKILL
    volumes: ["./out:/out", "data:/data"]
  side:
    image: box
    command: [sh, -c, 'printf %s "$$ODD$$NUMBER" | base64 -w0 >>/made/odd; exec sleep 9999']
    env_file: .env
    ports: ["6379:6379"]
    stop_signal: SIGKILL
    volumes: ["./made:/made"]
volumes:
  data:
`

const oddValue = " $HOME ${X} $$ 'a' \"b\" \\n #c\n\tgrüße: yes\n"

// deployedApp does the steps of `honeyant deploy` that a runner sees.
type deployedApp struct {
	*app
	store registry.Client
	last  int
}

func (d *deployedApp) put(key string, record any) {
	value, _ := json.Marshal(record)
	d.colony.Must(d.store.Put(d.Context(), key, value))
}

func (d *deployedApp) release(project, edition, greeting string) spec.Release {
	build := "FROM box\nCOPY . /context\nRUN " + edition + " >/edition && cat /proc/sys/kernel/random/uuid >/id\n"
	return d.releaseOf(project, build, spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp, AllVariables: true, InPlace: true, Sites: []string{"shop.test"}, Port: 8090},
		Env: map[string]string{"GREETING": greeting, "NEEDED": "file", "OWN": "colony", "ODD": oddValue, "NUMBER": "1e3", "PATH": "/nowhere"}})
}

func (d *deployedApp) releaseOf(project, build string, r spec.ReleaseRecord) spec.Release {
	dir, stored := d.TempDir(), d.TempDir()
	d.colony.Must(os.WriteFile(dir+"/compose.yaml", []byte(project), 0o644))
	d.colony.Must(os.WriteFile(dir+"/Dockerfile", []byte(build), 0o644))
	files, _, err := source.Scan(d.Context(), dir)
	d.colony.Must(err)
	for _, e := range files.Entries {
		d.colony.Must(os.Rename(filepath.Join(dir, e.Path), filepath.Join(stored, e.Sum)))
	}
	if r.Spec.DotEnv {
		d.colony.Must(spec.StoreDotEnv(d.Context(), d.store, "shop", "ID", []byte("SEALED=yes\n")))
		files.Entries = append(files.Entries, manifest.Entry{Path: source.EnvFile, Target: spec.DotEnvTarget("shop", "ID")})
	}
	list, sum := files.Encode()
	d.colony.Must(os.WriteFile(filepath.Join(stored, sum), list, 0o600))
	d.one.do("sh", "-ec", `mkdir -p "$1"; cp "$0"/* "$1"`, stored, d.one.Mount+spec.StoreDir("shop"))
	d.last++
	r.App, r.Number, r.Files = "shop", d.last, sum
	d.put(spec.ReleaseKey("shop", r.Number), r)
	return r.Named()
}

// define leaves the port out, since these engines lead no connection to a container.
func (d *deployedApp) define(r spec.Release) {
	d.put(spec.ServiceKey(d.path), spec.Service{Path: d.path, Command: strings.Fields("docker compose -p honeyant-shop up"),
		StopSignal: "TERM", StopTimeout: time.Minute, Timeout: time.Minute, Release: r})
}

func (d *deployedApp) file(name string) string {
	text, _ := d.one.try("cat", d.dir(d.one)+"/"+name)
	return text
}

// runsOn returns the machine with the containers, and the other one.
func (d *deployedApp) runsOn() (owner, other *machine) {
	if d.two.docker("ps -q --filter label=com.docker.compose.project=honeyant-shop") != "" {
		return d.two, d.three
	}
	return d.three, d.two
}

// newDeployedApp gives n2 the current Compose, if there is one. n3 keeps 1.29.
func (s *site) newDeployedApp() *deployedApp {
	if composePlugin != "" && !s.two.has("/run/.docker/cli-plugins") {
		s.two.addComposePlugin()
	}
	s.one.do("mkdir", "-p", s.one.Mount+spec.AppsDir)
	d := &deployedApp{app: s.newApp(spec.Service{Path: spec.AppDir("shop")}, ""), store: registry.Client{Call: api.NewClient(s.one.Dir).Call}}
	d.put(spec.AppKey("shop"), spec.App{Name: "shop", Database: &spec.AppDatabase{Address: "127.0.0.7:18081"}})
	return d
}

// deployed takes an application through its releases.
func (s *site) deployed() {
	server := s.newApp(spec.Service{Path: "/server", Port: 8081, AllowFrom: []string{"shop"}, Command: strings.Fields("python3 -m http.server -b 127.0.0.1 8081")}, "echo answer >index.html")
	server.run(s.two, s.two.Program)
	d := s.newDeployedApp()
	shows := func(edition, greeting string, starts int) {
		s.Helper()
		d.sees(fmt.Sprintf("%s %s file 1e3 answer Dockerfile compose.yaml %d", edition, greeting, starts))
		s.want("an odd value", d.file("out/odd"), base64.StdEncoding.EncodeToString([]byte(oddValue)))
		both := base64.StdEncoding.EncodeToString([]byte(oddValue + "1e3"))
		d.until(strings.Repeat(both, starts), func() string { return d.file("made/odd") })
	}

	first := d.release(deployedProject, "echo one", "hello")
	d.define(first)
	d.run(s.two, s.two.Program)
	d.run(s.three, s.three.Program)
	shows("one", "hello", 1)
	built := d.file("out/id")
	owner, other := d.runsOn()
	s.want("the ports", owner.docker("ps --filter publish=8090 --format {{.Ports}}"), "127.0.0.1:8090->80/tcp")
	s.want("a port that nobody has named", owner.docker("ps --filter publish=6379 --format {{.Ports}}"), "127.0.0.1:6379->6379/tcp")
	s.want("files with a secret that all can read", owner.do("sh", "-c", `find /run/honeyant* "$0" -maxdepth 1 -type f -perm -4 | xargs grep -l hello; :`, d.dir(owner)), "")
	s.neighbourIsRefused(owner)
	s.execEnters(owner)
	d.says(other, "lacks []; local []; tried true")
	d.moveTo(other)
	shows("one", "hello", 2)
	s.want("the image on another machine", d.file("out/id"), built)

	prepare := func(r spec.Release) error { return supervisor.PrepareImages(s.Context(), d.store.Call, r) }
	if err := prepare(d.release(deployedProject, "false", "hello")); err == nil || !strings.Contains(err.Error(), "built for web") {
		s.Errorf("a build that fails: %v", err)
	}
	second := d.release(deployedProject, "echo two", "hello")
	s.colony.Must(prepare(second))
	s.want("built while the first serves", other.docker("images -q --filter reference=honeyant.invalid/shop/* --format x"), "x\nx\nx")
	d.define(second)
	shows("two", "hello", 3)

	d.define(d.release("services: [", "echo three", "hello"))
	d.until("services: [", func() string { return d.file("compose.yaml") })
	d.define(d.release(deployedProject, "echo one", "again"))
	shows("one", "again", 4)
	s.want("the image of the first files", d.file("out/id"), built)
}

// neighbourIsRefused gives the first machine a route to another's address for containers.
func (s *site) neighbourIsRefused(m *machine) {
	host, _, _ := strings.Cut(m.Address, ":")
	page := "http://" + firewall.ContainerHost + ":18081"
	s.want("on the machine's own network", m.do("curl", "-sSm60", page), "answer")
	s.one.do("ip", "route", "add", firewall.ContainerHost, "via", host)
	defer s.one.do("ip", "route", "del", firewall.ContainerHost)
	if out, err := s.one.try("curl", "-sSm60", page); err == nil || strings.Contains(out, "timed out") {
		s.Errorf("a neighbour gets no reset: %s, %v", out, err)
	}
}
