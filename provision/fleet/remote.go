package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/shell"
)

// CommandLine returns the shell line by which a person runs honeyant with args on the first machine
// of o.Choice. flags are for ssh. Errors: NotExist if no colony is known or named, Invalid.
func CommandLine(o Options, flags, args []string) (string, error) {
	r, err := recall(o.Remember)
	if err != nil {
		return "", err
	}
	c, err := r.choose(o.Choice)
	if err != nil {
		return "", err
	}
	there := append([]string{"honeyant"}, args...)
	if user, _, named := strings.Cut(c.Hosts[0], "@"); named && user != "root" {
		there = slices.Insert(there, 0, "sudo")
	}
	for i, word := range there { // two shells read it
		there[i] = shell.Word(word)
	}
	return shell.Join(slices.Concat(c.sshCommand(), flags, c.Hosts[:1], there)...), nil
}

// Run runs honeyant with args on a machine of o.Choice that answers, with this process's input and
// output, and returns its exit code. It uses o.Remember, o.Choice and o.Say only. terminal lets the
// command ask questions. Errors: NotExist if no colony is known or named, Invalid if it is not
// clear which one is meant, Unavailable.
func Run(ctx context.Context, o Options, terminal bool, args []string) (code int, err error) {
	return relay(ctx, o, streams{os.Stdin, os.Stdout, terminal}, args)
}

// Pipe is Run with another input and output.
func Pipe(ctx context.Context, o Options, in, out *os.File, args []string) (code int, err error) {
	return relay(ctx, o, streams{in: in, out: out}, args)
}

// streams are those of a command on a machine.
type streams struct {
	in, out  *os.File
	terminal bool
}

func relay(ctx context.Context, o Options, with streams, args []string) (code int, err error) {
	r, err := recall(o.Remember)
	if err != nil {
		return 0, err
	}
	colony, err := r.choose(o.Choice)
	if err != nil {
		return 0, err
	}
	s, err := newSSH(colony.SSH)
	if err != nil {
		return 0, err
	}
	c := &contest{ssh: s, say: o.Say}
	defer c.close()
	h := c.pick(ctx, colony.Hosts)
	switch {
	case ctx.Err() != nil:
		return 0, context.Canceled
	case h == nil:
		return 0, honeyant.E("fleet.Run", honeyant.Unavailable, "", fmt.Errorf("no machine of the colony answers at %s. Name one that does with --colony USER@HOST", strings.Join(colony.Hosts, ", ")))
	}
	err = r.arrive(o, colony, h)
	if err != nil {
		return 0, err
	}
	o.Say("", "On "+h.name+":")
	return h.attach(ctx, with, args)
}

// headStart is how long a login may take before the next machine is tried beside it.
var headStart = 2 * time.Second

// contest finds a member that answers, without waiting for one that is off.
type contest struct {
	ssh   *ssh
	say   func(host, text string)
	tried []*host
	all   sync.WaitGroup
}

func (c *contest) close() {
	c.all.Wait()
	c.ssh.close(c.tried)
}

// pick returns a member whose daemon runs, or else any member, or nil. Only one login at a time may
// ask for a password. One that fails without asking is repeated in its turn.
func (c *contest) pick(ctx context.Context, logins []string) (stopped *host) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		*host
		runs bool
	}
	results := make(chan result, 2*len(logins))
	try := func(login string, batch bool) {
		h := &host{name: login, login: login, ssh: c.ssh, batch: batch, brief: true, say: func(string) {}}
		c.tried = append(c.tried, h)
		c.all.Go(func() {
			pid := ""
			if h.err = h.look(ctx); h.err == nil && h.member && !h.removed {
				pid, _ = h.do(ctx, call{words: []string{"daemon"}}) // without an answer it is the last resort
			}
			results <- result{h, pid != ""}
		})
	}
	late := time.NewTicker(headStart)
	defer late.Stop()
	try(logins[0], false)
	for turn, ahead := 0, 1; turn < len(logins); {
		select {
		case <-late.C:
			if ahead = max(ahead, turn+1); ahead < len(logins) {
				try(logins[ahead], true)
				ahead++
			}
			continue
		case r := <-results:
			switch {
			case r.runs, ctx.Err() != nil:
				return r.host
			case r.batch:
				continue
			case r.err != nil:
				c.say(r.name, honeyant.Plain(r.err))
			case !r.member || r.removed:
				c.say(r.name, "is in no colony")
			default:
				c.say(r.name, "its daemon does not run")
				stopped = cmp.Or(stopped, r.host)
			}
		}
		if turn++; turn < len(logins) {
			try(logins[turn], false)
		}
	}
	return stopped
}

// isConnected reports whether the connection that commands share still stands.
func (h *host) isConnected(ctx context.Context) bool {
	return h.ssh.sockets != "" && h.ssh.on(ctx, h.login, "true", "-O", "check").Run() == nil
}

// lookFirst keeps a person from repeating a rollback, which would undo it.
const lookFirst = "The colony may finish a change that has begun. Before you repeat the command, see: honeyant status"

// attach runs the machine's honeyant. It is not repeated elsewhere after a broken connection, since
// it may have changed something.
func (h *host) attach(ctx context.Context, with streams, args []string) (int, error) {
	var flags []string
	if with.terminal && h.ssh.sockets != "" {
		flags = []string{"-t", "-o", "LogLevel=ERROR"}
	}
	cmd := h.ssh.on(ctx, h.login, asRootLine(commandFor(with.out, os.Stderr), append([]string{h.program}, args...)), flags...)
	cmd.Stdin, cmd.Stderr = with.in, os.Stderr
	out := &afterMarker{to: with.out}
	err, unwritten := out.run(ctx, cmd)
	exit, _ := errors.AsType[*exec.ExitError](err)
	switch {
	case unwritten != nil && ctx.Err() == nil:
		return 0, fmt.Errorf("the output is incomplete: %w", unwritten)
	case unwritten == nil && !out.begun && (err == nil || len(out.login) > 0):
		return 0, honeyant.E("fleet.Run", honeyant.Unavailable, h.name, fmt.Errorf("the login has ended without running the command: %q", lastLine(string(out.login))))
	case exit != nil && exit.ExitCode() > 0 && exit.ExitCode() != noLogin:
		return exit.ExitCode(), nil
	case exit != nil && exit.ExitCode() == noLogin && out.begun && unwritten == nil && h.isConnected(ctx):
		return noLogin, nil // the command's own code, as after a fatal error of PHP
	case err != nil || unwritten != nil:
		return 0, honeyant.E("fleet.Run", honeyant.Unavailable, h.name, fmt.Errorf("the connection broke (%w), so the command's result is unknown. %s", cmp.Or(err, unwritten), lookFirst))
	}
	return 0, nil
}
