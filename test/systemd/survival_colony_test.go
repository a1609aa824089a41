// This file builds the colony of TestSurvival: three machines with systemd and Docker. Each
// application keeps a list of numbers, and confirms one only after it has synced or committed it.

package systemd_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// notebook is a CGI script. It adds the number in its query, or else lists all numbers.
const notebook = `#!/bin/sh
add() { %s; }
list() { %s; }
if text=$(if [ "$QUERY_STRING" ]; then add "$QUERY_STRING"; else list; fi 2>&1); then
  printf 'Content-Type: text/plain\r\n\r\n%%s\nconfirmed' "$text"
else
  printf 'Status: 503 Service Unavailable\r\n\r\n%%s' "$text"
fi
`

// fileNotebook writes each number to all files in $NOTES, and lists those that all of them have.
var fileNotebook = fmt.Sprintf(notebook,
	`for file in $NOTES; do printf '\n%s\n' "$1" | dd of=$file oflag=append conv=notrunc,fsync status=none || return; done`,
	`touch $NOTES && { grep -Fxf ${NOTES% *} ${NOTES#* } || [ $? = 1 ]; }`)

const composeFile = `version: "3"
services:
  web:
    image: %s
    stop_signal: SIGKILL
    ports: ["8082:80"]
    volumes: ["notes:/named"]
volumes:
  notes:
`

// survival is that colony, and the person who runs it.
type survival struct {
	*fleet
	world       *world
	image       string
	registryOff atomic.Bool
	apps        []*application
	dead        int // the place of the machine without power, or -1
}

func newSurvival(t *testing.T, programs string) *survival {
	docker := engine.Root(t, "survival")
	t.Setenv("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network") // an engine sets its bridges up in /proc
	s := &survival{fleet: newFleet(t, 3), dead: -1}
	s.world = newWorld(s.fleet)
	registry := s.serveImage(docker)
	for range 3 {
		s.rent(docker, registry)
	}
	t.Cleanup(s.explainFailure)
	s.shell(filepath.Join(programs, "honeyant") + " up --capacity 2GiB --allow sites,services " + strings.Join(s.hosts, " "))
	run(t, "cp", s.world.key, s.machines[0].root+"/root/key")
	s.enter("honeyant site dns rfc2136 --server " + s.world.nameServer() + " </root/key")
	s.enter("mkdir /srv/colony/static; printf confirmed >/srv/colony/static/index.html; sync /srv/colony/static/index.html")
	s.enter("honeyant site add " + staticSite + " --root /srv/colony/static")
	return s
}

// serveImage offers an image that declares a volume, as those of databases do.
func (s *survival) serveImage(docker string) (address string) {
	layer := engine.Image(s.t, docker, "mkdir -p www/cgi-bin; cat >www/cgi-bin/index.cgi <<'END'\n"+fileNotebook+"END\nchmod +x www/cgi-bin/*")
	registry := engine.Registry(s.t, layer, map[string]any{
		"Cmd":     []string{"httpd", "-f", "-h", "/www"},
		"Env":     []string{"PATH=/bin", "NOTES=/named/notes /declared/notes"},
		"Volumes": map[string]any{"/declared": struct{}{}},
	})
	url := s.person.Colony.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.registryOff.Load() {
			http.NotFound(w, r)
			return
		}
		registry.ServeHTTP(w, r)
	}))
	address = strings.TrimPrefix(url, "http://")
	s.image = address + "/notebook"
	return address
}

// rent boots a machine. Its engine makes bridges, and publishes ports by its proxy.
func (s *survival) rent(docker, registry string) {
	c := s.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--system-call-filter=@keyring bpf")
	c.stopsFirst = 45 * time.Second // a service may take 30 s, and the engine takes 15
	s.world.admit(c)
	run(s.t, "sh", "-ec", `find "$0"/bin "$0"/usr/*bin -type f -exec cp --remove-destination -t "$1/usr/local/bin" {} +`, docker, c.root)
	flags := append(engine.Flags("/"+c.group), "--userland-proxy=true", "--insecure-registry="+registry)
	c.write("/etc/systemd/system/docker.service", `[Service]
Type=notify
Delegate=yes
Environment=container=test
ExecStartPre=sh -c 'findmnt -nt cgroup,cgroup2 -o target -l | xargs -n1 mount -o remount,bind,rw'
ExecStart=dockerd `+strings.Join(flags, " ")+"\n[Install]\nWantedBy=multi-user.target\n")
	c.writeNotebook("/opt/notebook", fileNotebook)
	c.mustType("useradd -m -u 4711 app; rm -f /usr/local/bin/{docker-compose,psql,postgres}; systemctl enable --now ssh docker")
}

func (c *container) writeNotebook(dir, script string) {
	c.write(dir+"/cgi-bin/index.cgi", script)
	c.do("chmod", "-R", "a+rx", dir)
}

// serving is a shell command that serves the notebook in a file.
func serving(port int, file string) string {
	return fmt.Sprintf("env NOTES=%s busybox httpd -f -p 127.0.0.1:%d -h /opt/notebook", file, port)
}

// adding is the command that adds a script as a service.
func adding(name string, port int, script string) string {
	return fmt.Sprintf("honeyant service add /srv/colony/%s --port %d --user app -- sh -c '%s'", name, port, script)
}

func (s *survival) addCommand(name string, port int, script string) {
	s.enter(adding(name, port, script))
	s.publish(name, "--follow /srv/colony/"+name)
}

func (s *survival) addCompose() {
	s.desk().write("/srv/colony/compose/docker-compose.yml", fmt.Sprintf(composeFile, s.image))
	s.enter("honeyant service add /srv/colony/compose --port 8082 -- docker-compose up")
	s.publish("compose", "--follow /srv/colony/compose")
}

// beginDeploy returns at once: a deploy mostly waits, so others can be added meanwhile.
func (s *survival) beginDeploy() (finish func()) {
	a, c := &application{name: "deployed"}, s.desk()
	c.write("/root/deployed/start", "exec "+serving(8085, "$PWD/notes")+"\n")
	ended := make(chan error, 1)
	var said string
	go func() {
		var err error
		said, err = c.typed("honeyant deploy /root/deployed --site " + a.site() + " --port 8085 -- sh start")
		ended <- err
	}()
	return func() {
		err := <-ended
		s.logf("$ honeyant deploy\n%s", said)
		check(s.t, err)
		s.sendVisitor(a)
	}
}

// addRecipe puts a program before the database on each machine, as PHP would be.
func (s *survival) addRecipe(d *database) {
	s.enter(d.once)
	password := strings.TrimSpace(s.desk().mustType("honeyant service password /srv/colony/" + d.name))
	client := "PASSWORD=" + password + "; " + d.client
	if d.create != "" {
		s.enter(client + d.create)
	}
	add := strings.ReplaceAll(fmt.Sprintf(d.add, "$1"), "'", `"`)
	front := "127.0.0.1:2" + d.port
	for _, c := range s.machines {
		c.writeNotebook("/opt/"+d.name, fmt.Sprintf(notebook, client+add, client+d.list))
		c.write("/etc/systemd/system/front-"+d.name+".service",
			"[Service]\nExecStart=busybox httpd -f -p "+front+" -h /opt/"+d.name+"\n[Install]\nWantedBy=multi-user.target\n")
		c.do("systemctl", "enable", "--now", "front-"+d.name)
	}
	s.publish(d.name, "--to http://"+front)
}

// desk is a machine that has power.
func (s *survival) desk() *container { return s.machines[(s.dead+1)%len(s.machines)] }

func (s *survival) enter(command string) {
	s.t.Helper()
	s.logf("$ %s\n%s", command, s.desk().mustType(command))
}

// attempt types a command that the colony may refuse.
func (s *survival) attempt(c *container, command string) error {
	s.t.Helper()
	out, err := c.typed(command)
	s.logf("$ %s: %v\n%s", command, err, out)
	return err
}

// status asks the machines in turn, since one may be cut off.
func (s *survival) status() (status api.Status) {
	for place, c := range s.machines {
		if place == s.dead {
			continue
		}
		out, _ := c.try("timeout", "15", "honeyant", "status", "--json")
		status = api.Status{}
		err := json.Unmarshal([]byte(out), &status)
		if err == nil && status.Availability.Sites.Total > 0 {
			break
		}
	}
	return status
}

// owner returns the place of the machine that runs a service.
func (s *survival) owner(name string) (place int) {
	s.world.await("the machine of "+name, func() error {
		for _, service := range s.status().Services {
			if service.Path == "/"+name || service.Path == "/apps/"+name {
				_, err := fmt.Sscanf(service.Name, "box%d", &place)
				return err
			}
		}
		return fmt.Errorf("status lacks %s", name)
	})
	return place - 1
}

func (s *survival) onOthers(place int, command string) {
	for other, c := range s.machines {
		if other != place {
			c.mustType(command)
		}
	}
}

func (s *survival) explainFailure() {
	if !s.t.Failed() {
		return
	}
	for place, c := range s.machines {
		if place != s.dead {
			out, _ := c.try("sh", "-c", `timeout 15 honeyant status
				for unit in honeyant honeyant-gateway 'honeyant-service*' docker; do journalctl -qn 40 -u "$unit" | cut -c-400; done`)
			s.t.Logf("box%d:\n%s", place+1, out)
		}
	}
}
