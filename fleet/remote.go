package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/config"
)

// remembered is the file of Options.Remember: how to log in to the colony of the last Up.
type remembered struct {
	Hosts []string `json:"hosts"`
	SSH   []string `json:"ssh,omitempty"`
}

func recall(path string) (r remembered, err error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		return r, fmt.Errorf("%s: %w. Delete it, or run honeyant up again", path, err)
	}
	return r, nil
}

func (r remembered) save(path string) error {
	if len(r.Hosts) == 0 {
		return os.Remove(path)
	}
	raw, err := json.MarshalIndent(r, "", "  ")
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return config.WriteFile(path, append(raw, '\n'), 0o600)
}

// remember saves the members for Run.
func (f *fleet) remember() {
	r := remembered{SSH: f.o.SSH}
	for _, h := range f.hosts {
		if h.member {
			r.Hosts = append(r.Hosts, h.login)
		}
	}
	if f.o.Remember == "" || len(r.Hosts) == 0 {
		return
	}
	if err := r.save(f.o.Remember); err != nil {
		f.say(nil, "Commands on this machine will not find the colony: %s", honeyant.Plain(err))
	}
}

// forget takes a machine off the list for Run.
func (f *fleet) forget(h *host) {
	r, err := recall(f.o.Remember)
	if err == nil && slices.Contains(r.Hosts, h.login) {
		r.Hosts = slices.DeleteFunc(r.Hosts, func(login string) bool { return login == h.login })
		_ = r.save(f.o.Remember) // Run passes over a machine that is no member
	}
}

// Run runs honeyant with args on the first remembered machine that answers, with this process's
// input and output, and returns its exit code. It uses o.Remember and o.Say only. terminal lets the
// command ask questions. Errors: NotExist if no colony is remembered, Unavailable.
func Run(ctx context.Context, o Options, terminal bool, args []string) (code int, err error) {
	r, err := recall(o.Remember)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, honeyant.E("fleet.Run", honeyant.NotExist, o.Remember, nil)
	}
	if err != nil {
		return 0, err
	}
	s, err := newSSH(r.SSH)
	if err != nil {
		return 0, err
	}
	var tried []*host
	defer func() { s.close(tried) }()
	for _, login := range r.Hosts {
		h := &host{name: login, login: login, ssh: s, say: func(text string) { o.Say(login, text) }}
		tried = append(tried, h)
		switch err := h.look(ctx); {
		case ctx.Err() != nil:
			return 0, context.Canceled
		case err != nil:
			h.say(honeyant.Plain(err))
		case !h.member || h.removed:
			h.say("is no longer in a colony")
		default:
			o.Say("", "On "+login+":")
			return h.attach(ctx, terminal, args)
		}
	}
	return 0, honeyant.E("fleet.Run", honeyant.Unavailable, "", fmt.Errorf("no machine in %s answers. Run honeyant up with the present ones", o.Remember))
}

// attach runs the machine's honeyant. It is not repeated elsewhere after a broken connection, since
// it may have changed something.
func (h *host) attach(ctx context.Context, terminal bool, args []string) (int, error) {
	var flags []string
	if terminal && h.ssh.sockets != "" {
		flags = []string{"-t", "-o", "LogLevel=ERROR"}
	}
	cmd := h.ssh.on(ctx, h.login, asRootLine(`exec "$@"`, append([]string{h.program}, args...)), flags...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := cmd.Run()
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() > 0 && exit.ExitCode() != noLogin {
		return exit.ExitCode(), nil
	}
	if err != nil {
		return 0, honeyant.E("fleet.Run", honeyant.Unavailable, h.name, fmt.Errorf("the connection ended before the command: %w", err))
	}
	return 0, nil
}
