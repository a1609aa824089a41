//go:build linux && !desk

// This file runs a command with a service's user, directory and environment. A shell enters the
// directory, since a fork that waits for the daemon's own mount would stop the daemon. The
// variables take effect only after the change of user, and are never on a command line.

package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
)

const (
	// killDeadline is the time from the request to end to SIGKILL.
	killDeadline = 5 * time.Second
	// scriptVariable has what the shell does.
	scriptVariable = "HONEYANT_ENTER"
)

var (
	variableName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// A shell cannot set such a name, and some drop it from their environment.
	dottedName = lazyregexp.New(`^\w[\w.-]*$`)
	anyShell   = []string{"/bin/sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"}
)

// Host is this machine, as far as commands and logs need it.
type Host struct {
	Self    honeyant.NodeID
	Colony  registry.Client                             // its Call reaches all commands of the leader
	Consent func() (spec.AllowedRoles, <-chan struct{}) // see spec.Reporter
	Mount   func() string                               // "" if there is none
	Systemd bool                                        // this process is honeyant.service

	// Only Target.Next needs these. Unpack returns where this machine's own disk has a release, and
	// Container is supervisor.ContainerOfNext.
	Unpack    func(ctx context.Context, r spec.Release, uid uint32) (dir string, _ error)
	Container func(ctx context.Context, colony registry.Client, next *spec.ReleaseRecord, beside compose.Container, command []string, mark string) ([]string, error)
}

// Command returns a command that has yet to get its streams. It has a session of its own, and its
// processes end with ctx. Under systemd it has a scope, which ends with the daemon. Errors:
// NotPermitted without consent, Conflict if this machine does not run the service, NotExist.
func (h *Host) Command(ctx context.Context, c Command) (*exec.Cmd, error) {
	e, err := h.entrance(ctx, c)
	if err != nil {
		return nil, err
	}
	return e.command(ctx, h.Systemd), nil
}

func (h *Host) entrance(ctx context.Context, c Command) (*entrance, error) {
	if consent, _ := h.Consent(); !consent.Services {
		return nil, failure(honeyant.NotPermitted, "it does not let the colony run commands. To change that, run there: honeyant node allow services")
	}
	if c.Recipe != "" {
		return h.recipeEntrance(ctx, c)
	}
	d, err := c.define(ctx, h.Colony)
	if err != nil {
		return nil, err
	}
	if err := h.checkOwner(ctx, &d); err != nil {
		return nil, err
	}
	e := &entrance{mount: h.Mount(), path: d.Path, args: c.Args, env: map[string]string{}}
	if e.mount == "" {
		return nil, failure(honeyant.NotExist, "the colony is not mounted there. Run there: honeyant mount /srv/colony")
	}
	if err := e.become(ctx, &d.Service); err != nil {
		return nil, err
	}
	if c.Terminal != nil {
		e.env["TERM"] = c.Terminal.Kind
	}
	switch {
	case c.Next != 0:
		err = h.enterNext(ctx, e, &d, c)
	case compose.Parse(e.mount+e.path, d.Command) != nil:
		err = e.enterContainer(ctx, &d.Service, c)
	case c.Container != "":
		err = failure(honeyant.Invalid, "%s has no containers; leave --container out", c.Target)
	case c.Login != "":
		err = e.logInAs(ctx, h.Colony, &d.Service, c.Login)
	case d.Recipe != "":
		err = e.logIn(ctx, h.Colony, &d.Service)
	case d.Release.App != "":
		err = e.enterApp(ctx, h.Colony, d.Release)
	}
	return e, err
}

func (e *entrance) enterApp(ctx context.Context, colony registry.Client, named spec.Release) error {
	app, err := spec.LoadApp(ctx, colony, named.App)
	if err != nil {
		return err
	}
	e.envelope = isolation.Of(&app, e.mount)
	if named.Copies != 0 {
		e.view = new(isolation.ViewOf(&app, e.mount, e.mount+e.path))
	}
	own, err := isolation.Provide(ctx, colony, named)
	maps.Copy(e.env, own)
	if err != nil || e.user == nil || e.user.Uid == 0 { // root runs no program of the release unasked
		return err
	}
	r, err := spec.LoadRelease(ctx, colony, named.App, named.Number)
	e.env["PATH"] = isolation.SearchPath(e.mount+e.path, own["PATH"], r.Spec.HasBuild())
	return err
}

func (h *Host) checkOwner(ctx context.Context, d *definition) error {
	if !d.placed {
		return nil
	}
	owner, err := PlaceOf(ctx, h.Colony, &d.Service)
	if err == nil && owner != h.Self {
		return failure(honeyant.Conflict, "%s does not run there now; try again", d.Path)
	}
	return err
}

// entrance is the way into a service.
type entrance struct {
	mount, path string
	user        *syscall.Credential // nil: the daemon's
	envelope    isolation.Sandbox
	view        *isolation.View // of an application in copies
	env         map[string]string
	steps       []string // for the shell
	args        []string
	mark        string // a variable of its processes in a container
}

func (e *entrance) become(ctx context.Context, s *spec.Service) error {
	if s.HasOwnUser() {
		if err := spec.EnsureOwnUser(ctx, s.UID); err != nil {
			return err
		}
	}
	id := fmt.Sprint(s.UID)
	groups := []uint32{s.GID}
	account, err := user.LookupId(id)
	if err != nil { // a number needs none
		account = &user.User{Username: id, HomeDir: "/"}
	} else {
		groups = groupsOf(account)
	}
	if s.User != "" {
		e.user = &syscall.Credential{Uid: s.UID, Gid: s.GID, Groups: groups}
	}
	e.env["USER"] = account.Username
	e.env["LOGNAME"] = account.Username
	e.env["HOME"] = account.HomeDir
	if s.HasOwnUser() {
		e.env["HOME"] = e.mount + e.path
		e.env["HISTFILE"] = "/dev/null" // a site may serve that directory
	}
	return nil
}

func groupsOf(account *user.User) (ids []uint32) {
	all, _ := account.GroupIds() // then it has fewer rights
	for _, text := range all {
		id, err := strconv.ParseUint(text, 10, 32)
		if err == nil {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// script follows no link on the mount: a client of the colony could have planted it.
func (e *entrance) script() string {
	const enter = `cd -P %s && set -- "$PWD"%[2]s && cd -P .%[2]s || exit 126
[ "$PWD" = "$1" ] || { printf '%%s is a symbolic link, or lies behind one; remove that\n' "$1" >&2; exit 126; }`
	score := 0 // the daemon's protects it
	if e.envelope.UID != 0 {
		score = isolation.Score
	}
	lines := []string{
		"unset " + scriptVariable,
		fmt.Sprintf("{ echo %d >%s; } 2>/dev/null", score, proc.Self.KillScore()),
		fmt.Sprintf(enter, shell.Quote(e.mount), shell.Quote(e.path)),
	}
	for _, name := range slices.Sorted(maps.Keys(e.env)) {
		if variableName.MatchString(name) {
			lines = append(lines, "export "+name+"="+shell.Quote(e.env[name]))
		}
	}
	return strings.Join(slices.Concat(lines, e.steps, e.lastSteps()), "\n")
}

// lastSteps become the command. env sets the variables that the shell cannot, if it knows -S. That
// takes their values from other variables, so they are in no command line.
func (e *entrance) lastSteps() (lines []string) {
	var words string
	for _, arg := range e.args {
		words += " " + shell.Quote(arg)
	}
	if len(e.args) == 0 {
		words = ` "$(command -v bash || echo sh)"`
	}
	var unset, set string
	for i, name := range slices.Sorted(maps.Keys(e.env)) {
		if dottedName.MatchString(name) && !variableName.MatchString(name) {
			carrier := fmt.Sprint("HONEYANT_VALUE_", i)
			lines = append(lines, "export "+carrier+"="+shell.Quote(e.env[name]))
			unset += "-u " + carrier + " "
			set += name + "=${" + carrier + "} "
		}
	}
	takenForVariable := len(e.args) > 0 && strings.Contains(e.args[0], "=")
	if set != "" && !takenForVariable {
		lines = append(lines, "/usr/bin/env -S /bin/true 2>/dev/null && exec /usr/bin/env -S "+shell.Quote(unset+set)+words)
	}
	return append(lines, "exec"+words)
}

func (e *entrance) command(ctx context.Context, systemd bool) *exec.Cmd {
	line := []string{"/bin/sh", "-c", `eval "$` + scriptVariable + `"`, "honeyant"}
	user, unit := e.user, "honeyant-exec-"+rand.Text()+".scope"
	enters := user != nil && (e.view != nil || e.envelope.OwnTmp && (systemd || e.envelope.Holds()))
	if enters {
		line = append(e.envelope.Line(), line...)
	}
	if systemd {
		line = append(e.scope(unit, !enters), line...)
	}
	if user != nil && (systemd || enters) { // both need root, and change only the user and the first group
		user = &syscall.Credential{Groups: user.Groups}
	}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + cmp.Or(os.Getenv("PATH"), isolation.DefaultPath), "LANG=C.UTF-8", scriptVariable + "=" + e.script()}
	if e.view != nil {
		cmd.Env = append(cmd.Env, e.envelope.Variable(*e.view))
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: user}
	cmd.Cancel = func() error {
		endProcesses(cmd.Process.Pid, e.mark)
		if systemd {
			stopScope(unit)
		}
		return nil
	}
	return cmd
}

// scope takes the command out of the daemon's cgroup. Without a description, the journal would get
// the command line.
func (e *entrance) scope(unit string, asUser bool) []string {
	line := []string{"systemd-run", "--scope", "--quiet", "--collect", "--unit=" + unit,
		"--description=Honeyant: a command in " + e.path,
		"--property=BindsTo=honeyant.service", "--property=After=honeyant.service",
		"--property=SendSIGHUP=yes", fmt.Sprint("--property=TimeoutStopSec=", killDeadline)}
	for _, setting := range e.envelope.Settings() {
		line = append(line, "--property="+setting)
	}
	if scopesHaveOOMPolicy() { // else one child that is killed for memory ends the whole shell
		line = append(line, "--property=OOMPolicy=continue")
	}
	if e.user != nil && asUser {
		line = append(line, fmt.Sprint("--uid=", e.user.Uid), fmt.Sprint("--gid=", e.user.Gid))
	}
	return append(line, "--")
}

// scopesHaveOOMPolicy asks systemd, since version 249 refuses a scope with that property.
func scopesHaveOOMPolicy() bool {
	ctx, cancel := context.WithTimeout(context.Background(), killDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, "systemctl", "show", "--property=OOMPolicy", "init.scope")
	cmd.Env = []string{}   // see stopScope
	out, _ := cmd.Output() // then the scope gets systemd's default
	return strings.HasPrefix(string(out), "OOMPolicy=")
}

// stopScope ends the processes that have left their group.
func stopScope(unit string) {
	ctx, cancel := context.WithTimeout(context.Background(), killDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, "systemctl", "stop", "--no-block", unit)
	cmd.Env = []string{} // with the daemon's NOTIFY_SOCKET, it would report its exit there
	_ = cmd.Run()        // an empty scope is gone already
}

// endProcesses ends a group, and the processes that have a variable. An interactive shell ignores
// SIGTERM, and passes SIGHUP on to its jobs.
func endProcesses(group int, mark string) {
	const pace = 50 * time.Millisecond
	signal := func(s syscall.Signal) (found bool) {
		for _, pid := range append(Marked(mark), -group) {
			if syscall.Kill(pid, s) == nil {
				found = true
			}
		}
		return found
	}
	signal(syscall.SIGTERM)
	signal(syscall.SIGHUP)
	for began := time.Now(); signal(0); time.Sleep(pace) {
		if time.Since(began) > killDeadline {
			signal(syscall.SIGKILL)
			return
		}
	}
}
