package fleet

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
)

// This test program is also what the tests need around the fleet: the ssh that is found in PATH,
// and the honeyant that is copied to the machines. A machine is a directory; the scripts really
// run, with their paths below it.
const (
	actEnv  = "FLEET_TEST_ACT"
	rootEnv = "FLEET_TEST_ROOT" // has a directory for each machine
)

func TestMain(m *testing.M) {
	switch os.Getenv(actEnv) {
	case "ssh":
		os.Exit(actSSH(os.Args[1:]))
	case "honeyant":
		os.Exit(actHoneyant(os.Args[1:]))
	}
	settleTime, headStart = 0, time.Hour
	flushTime, healthTime = 0, 0
	os.Exit(m.Run())
}

// actSSH runs the command in the directory of the machine.
func actSSH(args []string) int {
	end := slices.Index(args, "--")
	if end < 0 || slices.Contains(args[:end], "-O") {
		return 0
	}
	host, line := args[end+1], args[end+2]
	root := filepath.Join(os.Getenv(rootEnv), withoutUser(host))
	if slices.Contains(args[:end], "-G") {
		fmt.Println("user root\nhostname", withoutUser(host))
		return 0
	}
	if forced := (fakeMachine{root}).read("forced command"); forced != "" && !strings.HasPrefix(host, "ubuntu@") {
		fmt.Println(forced)
		return 142
	}
	if (fakeMachine{root}).has(off) {
		time.Sleep(time.Hour) // until it is killed
	}
	if _, err := os.Stat(root); err != nil {
		fmt.Fprintf(os.Stderr, "ssh: connect to host %s port 22: No route to host\n", host)
		return 255
	}
	log, err := os.OpenFile(root+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 255
	}
	fmt.Fprintln(log, line)
	log.Close()
	line = strings.ReplaceAll(line, root, "") // paths that the machine has named itself
	for _, dir := range []string{"/usr/local/bin", "/usr/bin/honeyant", "/usr/local/lib/systemd", "/var/lib", "/var/log", "/etc/", "/run/", "/srv/", "/dev/fuse"} {
		line = strings.ReplaceAll(line, dir, root+dir)
	}
	line = strings.ReplaceAll(line, " /usr/lib/systemd/system /lib/systemd/system", "")
	cmd := exec.Command("sh", "-c", (fakeMachine{root}).read(loginScript)+"\n"+line)
	cmd.Env = append(os.Environ(), actEnv+"=honeyant", "PATH="+filepath.Join(root, "bin")+":"+os.Getenv("PATH"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	fmt.Println("Welcome! You have mail.")
	if err := cmd.Run(); err != nil {
		return cmd.ProcessState.ExitCode()
	}
	if word := (fakeMachine{root}).read(hangsUp); word != "" && strings.Contains(line, word) {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // it does not return
	}
	return 0
}

// fakeMachine is a machine as honeyant sees it from within.
type fakeMachine struct{ root string }

func (m fakeMachine) at(path string) string { return filepath.Join(m.root, path) }
func (m fakeMachine) name() string          { return filepath.Base(m.root) }
func (m fakeMachine) read(path string) string {
	raw, _ := os.ReadFile(m.at(path))
	return strings.TrimSpace(string(raw))
}

func (m fakeMachine) write(path, text string) {
	if err := os.MkdirAll(filepath.Dir(m.at(path)), 0o755); err != nil {
		panic(err)
	}
	if err := os.WriteFile(m.at(path), []byte(text), 0o644); err != nil {
		panic(err)
	}
}

func (m fakeMachine) has(path string) bool { _, err := os.Stat(m.at(path)); return err == nil }

// member is a file that says in which colony the machine is; cert is one that tells the scripts
// that it is in one.
const (
	member     = "var/lib/honeyant/colony"
	cert       = "var/lib/honeyant/identity/node.crt"
	caCert     = "var/lib/honeyant/identity/ca.crt"
	pidFile    = "run/honeyant.pid"
	readyFile  = "run/ready"
	mounted    = "var/lib/honeyant/mounted"
	lockedWith = "var/lib/honeyant/locked-with"
	secret     = "hat1-secret"
)

// Files that make a machine or its colony unhealthy.
const (
	off         = "off"        // its packets are dropped
	trouble     = "trouble"    // the key of a finding in its status
	leaderless  = "leaderless" // it reaches no leader
	ousted      = "ousted"     // the others have removed it
	loginScript = "bashrc"     // its shell runs this before each command
	hangsUp     = "hangs-up"   // the connection breaks after a command with this word
	older       = "older"      // its colony has the formats of 0.7.0
	finished    = "finished"   // its colony has the newest formats
	unstored    = "unstored"   // its mount has writes that do not get stored
	lostChunk   = "lost-chunk" // its colony has lost one
	waiting     = "var/lib/honeyant/awaits-upgrade"
	draining    = "var/lib/honeyant/draining"
	setAside    = "var/lib/honeyant/removed-1/colony"
)

func (m fakeMachine) runs() bool {
	pid, err := strconv.Atoi(m.read(pidFile))
	return err == nil && m.read(readyFile) == m.read(pidFile) && syscall.Kill(pid, 0) == nil
}

func (m fakeMachine) runsOld() bool { return m.runs() && !isNew("/proc/"+m.read(pidFile)+"/exe") }

func (m fakeMachine) level() uint32 {
	switch {
	case m.has(older):
		return 7
	case m.has(finished):
		return 9
	}
	return 8
}

// Files that describe a machine's network. Without them the others reach it by its name.
const (
	routeFile = "route"  // the host of its default route, at which nobody reaches it
	vpnFile   = "vpn"    // the host of another interface
	closed    = "closed" // the firewall drops what comes to its name
	settings  = "var/lib/honeyant/honeyant.toml"
)

// address is what the machine announces.
func (m fakeMachine) address() string {
	if found := regexp.MustCompile(`(?m)^advertise = "(.*)"`).FindStringSubmatch(m.read(settings)); found != nil {
		return found[1]
	}
	return cmp.Or(m.read(routeFile), m.name()) + ":7268"
}

// dial returns the machine whose daemon answers at an address.
func (m fakeMachine) dial(address string) (fakeMachine, bool) {
	host := strings.TrimSuffix(address, ":7268")
	dirs, _ := filepath.Glob(filepath.Join(filepath.Dir(m.root), "*", member))
	for _, dir := range dirs {
		one := fakeMachine{strings.TrimSuffix(dir, "/"+member)}
		if one.runs() && (host == one.read(vpnFile) || host == one.name() && !one.has(closed)) {
			return one, true
		}
	}
	return fakeMachine{}, false
}

func (m fakeMachine) other(name string) fakeMachine {
	return fakeMachine{filepath.Join(filepath.Dir(m.root), name)}
}

// fleetOf is all machines of a colony.
func (m fakeMachine) fleetOf() (all []fakeMachine) {
	dirs, _ := filepath.Glob(filepath.Join(filepath.Dir(m.root), "*", member))
	for _, dir := range dirs {
		if one := (fakeMachine{strings.TrimSuffix(dir, "/"+member)}); one.read(member) == m.read(member) && (one == m || !one.has(ousted)) {
			all = append(all, one)
		}
	}
	return all
}

func (m fakeMachine) status() api.Status {
	s := api.Status{Health: "ok", Cluster: m.read(member), Self: m.name(), Leader: m.read(member), CanLose: 1, Nodes: []api.NodeStatus{}}
	s.Heal.Current = true
	for _, one := range m.fleetOf() {
		n := api.NodeStatus{ID: one.name(), Name: cmp.Or(one.read("host name"), one.name()), Address: one.address(), State: "down", Leader: one.name() == s.Leader, Voter: true}
		if one.runs() {
			n.State, n.LastHeartbeatOK = "up", true
		} else {
			s.Health = "degraded"
		}
		s.Nodes = append(s.Nodes, n)
	}
	if key := m.read(trouble); key != "" {
		s.Health, s.Findings = "critical", []api.Finding{{Key: key, Effect: "unreadable", Title: "Trouble."}}
	}
	if m.has(leaderless) || m.has(ousted) {
		s.Health, s.Leader = "critical", ""
	}
	if path := m.read(mounted); path != "" {
		s.Mounts = []api.MountStatus{{Path: path, Transport: cmp.Or(m.read("transport"), "dev"), DirtyBytes: int64(len(m.read(unstored)))}}
	}
	if m.has(lostChunk) {
		s.Chunks.Lost = 1
	}
	return s
}

// newer is what a program of a newer version has at its end.
const newer = "a newer version"

func isNew(program string) bool {
	raw, err := os.ReadFile(program)
	return err == nil && strings.HasSuffix(string(raw), newer)
}

func fail(err error) int {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func actHoneyant(args []string) int {
	own, err := os.Executable()
	if err != nil {
		return 1
	}
	m := fakeMachine{strings.TrimSuffix(filepath.Dir(own), "/usr/local/bin")}
	if strings.HasPrefix(filepath.Base(own), gatewayName) {
		return m.actGateway(own, args[0])
	}
	refuse := func(code int, text string) int {
		if slices.Contains(args, "--json") {
			json.NewEncoder(os.Stderr).Encode(map[string]any{"schema": "honeyant-error/1", "error": text, "code": code})
		} else {
			fmt.Fprintln(os.Stderr, "honeyant:", text)
		}
		return code
	}
	print := func(v any) int { json.NewEncoder(os.Stdout).Encode(v); return 0 }
	word := args[0]
	if word == "node" || word == "token" {
		word += " " + args[1]
	}
	if m.has("fails/" + word) {
		return refuse(1, m.read("fails/"+word))
	}
	if m.has("refuses/" + word) {
		return refuse(2, m.read("refuses/"+word))
	}
	if word == "join" && m.has(cert) {
		if m.runs() || os.Remove(m.at(removedFile)) != nil {
			return refuse(2, "this directory is a node of a colony already")
		}
		m.write(setAside, m.read(member))
		os.Remove(m.at(ousted))
	}
	if word == "init" || word == "join" {
		m.write(settings, "name = 'fake'\n")
	}
	if i := slices.Index(args, "--advertise"); i >= 0 {
		m.write(settings, fmt.Sprintf("advertise = %q\nname = 'fake'\n", args[i+1]))
	}
	if i := slices.Index(args, "--key-file"); i >= 0 {
		path := strings.TrimPrefix(args[i+1], m.root)
		m.write(settings, fmt.Sprintf("key_file = %q\n", path))
		m.write(lockedWith, m.read(path))
	}
	switch word {
	case "key":
		if key, _ := io.ReadAll(os.Stdin); string(key) != m.read(lockedWith) {
			return refuse(2, "wrong key")
		}
		return 0
	case "doctor":
		if text := m.read("bad"); text != "" {
			print([]map[string]string{{"Subject": "port", "Level": "BAD", "Text": text}})
			return 1
		}
		if !m.has("dev/fuse") {
			print([]map[string]string{{"Subject": "mounting", "Level": "BAD", "Text": "there is no /dev/fuse"}})
			return 1
		}
		return print([]struct{}{})
	case "probe":
		return m.probe(args[1:])
	case "init":
		m.write(member, m.name())
		m.write(caCert, rand.Text())
		m.write(cert, "")
		return 0
	case "join":
		token, _ := io.ReadAll(os.Stdin)
		if string(token) != secret {
			return refuse(2, "the token is wrong")
		}
		door, ok := m.dial(args[1])
		if !ok {
			return refuse(3, "i/o timeout")
		}
		m.write(member, door.read(member))
		m.write(caCert, door.read(caCert))
		m.write(cert, "")
		return 0
	case "--version", "refresh-service":
		return 0
	case "node deny":
		m.write("denied", m.read(mounted))
		return 0
	case "serve":
		if m.has("fails/serve-new") && isNew(own) {
			return refuse(1, m.read("fails/serve-new"))
		}
		ended := make(chan os.Signal, 1)
		signal.Notify(ended, syscall.SIGTERM, syscall.SIGHUP)
		if isNew(own) && m.has(older) {
			if slices.ContainsFunc(m.fleetOf(), fakeMachine.runsOld) {
				return refuse(1, "an older honeyant still runs")
			}
			os.Remove(m.at(older))
		}
		m.write(readyFile, strconv.Itoa(os.Getpid()))
		<-ended
		return 0
	}
	if slices.Contains(args, "--"+StoredFlag) {
		stored := api.StoredColony{Self: m.name(), Level: m.level()}
		for _, one := range m.fleetOf() {
			stored.Members = append(stored.Members, api.StoredMember{Node: one.name()})
		}
		return print(stored)
	}
	if m.has(waiting) {
		return refuse(3, config.OlderColony("an older honeyant still runs").Error())
	}
	if !m.runs() {
		return refuse(3, "no daemon answers")
	}
	switch word {
	case "status":
		return print(m.status())
	case "token create":
		return print(map[string]api.Join{"join": {Address: m.address(), Token: secret}})
	case "mount":
		m.write(mounted, strings.TrimPrefix(args[1], m.root))
		if m.has("mounts by itself") {
			return refuse(1, "it is mounted there already")
		}
		return 0
	case "umount":
		return fail(os.Remove(m.at(mounted)))
	case "upgrade":
		if slices.Contains(args, "--"+ListFlag) {
			fmt.Print(m.read("closes"))
			return 0
		}
		if slices.Contains(args, "--finish") {
			m.write(finished, "")
		}
		return print(map[string]any{"level": m.level(), "next": 9})
	case "node allow":
		return m.actAllow(args[2:])
	case "node show":
		return print(map[string]any{"stores": []api.StoreStatus{{}}, "local_data": m.read("local data")})
	case "node drain":
		if slices.Contains(args, "--undo") {
			return fail(os.Remove(m.at(draining)))
		}
		if m.has(draining) && m.has("filled again") {
			return refuse(1, m.read("filled again"))
		}
		m.write(draining, "")
		fmt.Println("3 replicas left")
		return 0
	case "node remove":
		if !m.has("handed over") { // a leader does that first
			m.write("handed over", "")
			return refuse(3, "run the command again")
		}
		return fail(os.Remove(m.other(args[2]).at(member)))
	case "node meet":
		if one, ok := m.dial(args[2]); ok {
			return print(map[string]string{"node": one.name(), "name": one.read("host name")})
		}
		return refuse(3, "i/o timeout")
	}
	return refuse(2, "what is "+word+"?")
}
