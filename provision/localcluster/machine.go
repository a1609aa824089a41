package localcluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
)

const (
	// CallLimit is how long OK and JSON wait for a command.
	CallLimit   = time.Minute
	statusLimit = 10 * time.Second
	stopLimit   = 20 * time.Second
)

// Machine is one machine of a colony. Its daemon is started and ended by one goroutine at a time.
type Machine struct {
	Colony  *Colony
	Name    string
	Store   bool
	Address string // host:port
	Dir     string // the daemon's --dir
	Mount   string
	Log     string
	Disk    string // where its own disk is mounted, if it has one
	Image   string // of that disk

	Program string   // runs commands and the next daemon
	Enter   []string // is put before the next daemon's command line

	index  int
	daemon *Process
	groups []*Process // all that Spawn started
	hung   bool
	uplink uplink
}

func (c *Colony) newMachine(i int, program string) *Machine {
	name := fmt.Sprint("n", i+1)
	m := &Machine{Colony: c, Name: name, Store: i < c.options.Machines, Program: program, index: i,
		Dir: filepath.Join(c.Dir, name), Mount: filepath.Join(c.Dir, fmt.Sprint("m", i+1)), Log: filepath.Join(c.Dir, name+".log")}
	c.Must(os.Mkdir(m.Mount, 0o755))
	if c.options.DiskMiB > 0 {
		c.Must(m.makeDisk())
	}
	return m
}

// Place returns the flags of init and join.
func (m *Machine) Place() []string {
	o := m.Colony.options
	args := []string{"--name", m.Name, "--memory", cmp.Or(o.Memory, "96MiB")}
	if m.BehindNAT() {
		args = append(args, "--advertise", "nat")
	} else if !o.Detect {
		args = append(args, "--listen", m.Address, "--advertise", m.Address)
	}
	switch {
	case !m.Store:
		return append(args, "--capacity", "0")
	case o.Capacity != "" || m.Disk == "":
		return append(args, "--capacity", cmp.Or(o.Capacity, "4GiB"))
	}
	return args
}

// Init makes the machine the first of a colony and starts it. The result lets others join.
func (m *Machine) Init() api.Join {
	m.Colony.T.Helper()
	var reply struct{ Join api.Join }
	m.JSON(&reply, append([]string{"init"}, m.Place()...)...)
	m.begin()
	return reply.Join
}

// Join makes the machine a member and starts it.
func (m *Machine) Join(j api.Join) {
	m.Colony.T.Helper()
	m.OK(append([]string{"join", j.Address, "--token", j.Token}, m.Place()...)...)
	m.begin()
}

func (m *Machine) begin() {
	if prepare := m.Colony.options.Prepare; prepare != nil {
		prepare(m)
	}
	m.Start()
}

// Configure changes honeyant.toml for the next daemon.
func (m *Machine) Configure(change func(*config.Config)) {
	cfg, err := config.Load(m.Dir)
	m.Colony.Must(err)
	change(cfg)
	m.Colony.Must(config.Write(m.Dir, cfg))
}

// noDocker keeps the daemons away from the host's Docker and its plugin socket. Older programs
// would complain about the setting.
const noDocker = "HONEYANT_DOCKER=off"

// Launch runs the daemon and returns at once.
func (m *Machine) Launch() {
	line := slices.Concat(m.Enter, []string{m.Program, "serve", "--dir", m.Dir})
	cmd := m.Command(context.Background(), line[0], line[1:]...)
	cmd.Env = append(os.Environ(), noDocker)
	m.daemon = m.Spawn(cmd, m.Log)
}

// Start runs the daemon and waits until it answers. Its mount comes later: see AwaitMount.
func (m *Machine) Start() {
	m.Colony.T.Helper()
	m.Launch()
	m.Colony.Until(startLimit, m.Name+" to answer", func() bool {
		if !m.Running() {
			m.Colony.T.Fatalf("the daemon of %s ended at its start", m.Name)
		}
		_, err := m.Status()
		return err == nil
	})
}

// AwaitMount waits until the mount of a restarted machine answers, and commands take its paths.
func (m *Machine) AwaitMount() time.Duration {
	m.Colony.T.Helper()
	return m.Colony.Until(time.Minute, "the mount of "+m.Name+" to come back", func() bool {
		_, err := os.ReadDir(m.Mount)
		return err == nil && m.Mounted() && m.listsMount()
	})
}

// listsMount becomes true a moment after the mount has begun to answer.
func (m *Machine) listsMount() bool {
	ctx, cancel := context.WithTimeout(context.Background(), statusLimit)
	defer cancel()
	var s api.MountsStatus
	err := api.MountsMethod.Query(ctx, api.NewClient(m.Dir).Call, &s)
	return err == nil && slices.Contains(s.Mounted, m.Mount)
}

// Mounted reports whether the machine has a mount, dead or alive. It does not touch the mount.
func (m *Machine) Mounted() bool {
	mounts, _ := os.ReadFile("/proc/self/mounts")
	return bytes.Contains(mounts, []byte(" "+m.Mount+" "))
}

// Stop ends the daemon with SIGTERM. One that takes too long fails the test.
func (m *Machine) Stop() {
	m.Colony.T.Helper()
	m.Signal(syscall.SIGTERM)
	if !m.Exited(stopLimit) {
		m.Colony.T.Errorf("the daemon of %s did not stop within %s", m.Name, stopLimit)
		m.Kill()
	}
}

// Signal signals the daemon, if it runs.
func (m *Machine) Signal(s syscall.Signal) {
	if m.daemon != nil {
		m.daemon.Signal(s)
	}
}

// Exited waits for the daemon's end, and reports whether it came within limit.
func (m *Machine) Exited(limit time.Duration) bool { return m.daemon == nil || m.daemon.Exited(limit) }

// Running reports whether the daemon runs.
func (m *Machine) Running() bool { return !m.Exited(0) }

// Daemon returns the latest daemon, or nil.
func (m *Machine) Daemon() *Process { return m.daemon }

// Command prepares a program to run in the machine's network.
func (m *Machine) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	if m.Colony.options.Namespaces {
		name, args = "nsenter", append([]string{"--net=" + m.namespaceFile(), "--", name}, args...)
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.WaitDelay = time.Second
	return cmd
}

// Result is the outcome of a command.
type Result struct {
	Out, Errs string
	Code      int
	Took      time.Duration
}

// Call runs a honeyant command on the machine. An exit code is no error.
func (m *Machine) Call(limit time.Duration, args ...string) (Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	own := slices.Index(args, "--") // what follows is another program's
	if own < 0 {
		own = len(args)
	}
	cmd := m.Command(ctx, m.Program, slices.Concat(args[:own], []string{"--dir", m.Dir}, args[own:])...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	began := time.Now()
	err := cmd.Run()
	r := Result{Out: out.String(), Errs: errs.String(), Code: cmd.ProcessState.ExitCode(), Took: time.Since(began)}
	if ctx.Err() != nil {
		return r, fmt.Errorf("honeyant %s on %s hung for %s", args[0], m.Name, limit)
	}
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		err = nil
	}
	return r, err
}

// OK runs a command that must succeed.
func (m *Machine) OK(args ...string) Result {
	m.Colony.T.Helper()
	r, err := m.Call(CallLimit, args...)
	if err != nil || r.Code != 0 {
		m.Colony.Must(m.failure(args, r, err))
	}
	return r
}

// JSON runs a command that must print JSON, whatever its exit code.
func (m *Machine) JSON(to any, args ...string) Result {
	m.Colony.T.Helper()
	r, err := m.Ask(CallLimit, to, args...)
	m.Colony.Must(err)
	return r
}

// Ask runs a command with --json and decodes what it prints.
func (m *Machine) Ask(limit time.Duration, to any, args ...string) (Result, error) {
	r, err := m.Call(limit, slices.Concat(args, []string{"--json"})...)
	if err == nil {
		err = json.Unmarshal([]byte(r.Out), to)
	}
	if err != nil {
		return r, m.failure(args, r, err)
	}
	return r, nil
}

func (m *Machine) failure(args []string, r Result, err error) error {
	return fmt.Errorf("honeyant %s on %s: exit %d, %v: %s%s", strings.Join(args, " "), m.Name, r.Code, err, r.Out, r.Errs)
}

// Status asks the daemon what honeyant status asks, without the cost of a process.
func (m *Machine) Status() (s api.Status, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), statusLimit)
	defer cancel()
	err = api.StatusMethod.Query(ctx, api.NewClient(m.Dir).Call, &s)
	return s, err
}

// Voters counts the voters that the machine knows to be up.
func (m *Machine) Voters() (count int) {
	s, _ := m.Status()
	for _, n := range s.Nodes {
		if n.Voter && n.State == "up" {
			count++
		}
	}
	return count
}
