package fleet

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	loginTime = 2 * time.Minute  // a person may have to type a passphrase
	stepTime  = 3 * time.Minute  // for what a machine does by itself
	copyTime  = 20 * time.Minute // for a program over a slow line
	farewell  = 2 * time.Second  // older versions of ssh keep standard error open for a connection that others share
	noLogin   = 255              // the exit code of ssh itself
)

//go:embed machine.sh
var source string

// script is what the machines run. It goes without comment lines and indentation, because Dropbear
// takes commands of 9,000 bytes at most.
var script = shorten(source)

func shorten(text string) string {
	return regexp.MustCompile(`(?m)^ *(#.*)?\n|^ +`).ReplaceAllString(text, "")
}

// answers marks the start of the script's output, since a login may print too.
const answers = "honeyant-answers\n"

// asRoot runs its arguments by sh as root.
const asRoot = `[ "$(id -u)" = 0 ] && exec sh -c "$@"
for by in sudo doas; do
  command -v $by >/dev/null 2>&1 && $by -n true 2>/dev/null && exec $by -n sh -c "$@"
done
echo "$(id -un) is not root there, and cannot use sudo without a password: log in as root, or allow it in /etc/sudoers" >&2
exit 1`

// ssh runs the system's ssh, so that the user's configuration, agent and jump hosts work.
type ssh struct {
	command []string
	sockets string // a directory: all commands of a machine share one connection
}

func newSSH(command []string) (*ssh, error) {
	if len(command) == 0 {
		command = []string{"ssh"}
	}
	s := &ssh{command: command}
	if filepath.Base(command[0]) != "ssh" {
		return s, nil
	}
	dir, err := os.MkdirTemp(socketsParent(), "hny")
	if err != nil {
		return nil, honeyant.E("fleet.ssh", honeyant.Other, "", err)
	}
	s.sockets = dir
	s.command = append(append([]string{}, command...), "-T", "-x", "-o", "ConnectTimeout=20", "-o", "ServerAliveInterval=15", "-o", "ServerAliveCountMax=4",
		"-o", "ControlMaster=auto", "-o", "ControlPersist=60", "-o", "ControlPath="+filepath.Join(dir, "%C"))
	return s, nil
}

// socketsParent avoids a long $TMPDIR, such as that of macOS. There a socket's path may have 103
// bytes, of which the directory takes 14, ssh's name 41 and its temporary suffix 17.
func socketsParent() string {
	if dir := os.TempDir(); len(dir) <= 103-14-41-17 {
		return dir
	}
	return "/tmp"
}

// close ends the connections.
func (s *ssh) close(hosts []*host) {
	if s.sockets == "" {
		return
	}
	for _, h := range hosts {
		ctx, cancel := context.WithTimeout(context.Background(), farewell)
		cmd := exec.CommandContext(ctx, s.command[0], append(s.command[1:len(s.command):len(s.command)], "-O", "exit", "--", h.login)...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a second Ctrl-C must not end it
		_ = cmd.Run()
		cancel()
	}
	_ = os.RemoveAll(s.sockets) // a connection that is left ends by itself
}

// on returns the command that runs a shell line on a machine.
func (s *ssh) on(ctx context.Context, login, line string, flags ...string) *exec.Cmd {
	return exec.CommandContext(ctx, s.command[0], slices.Concat(s.command[1:], flags, []string{"--", login, line})...)
}

// asRootLine returns the shell line that runs a script with arguments as root. It replaces the
// login shell, which could print at its exit. Without the variable, a member cannot pass a command
// on to another colony.
func asRootLine(script string, words []string) string {
	line := "exec sh -c " + shell.Quote(asRoot) + " sh " + shell.Quote("unset HONEYANT_COLONY\n"+script) + " honeyant"
	for _, w := range words {
		line += " " + shell.Quote(w)
	}
	return line
}

// sshHost returns the host that ssh connects to, which its configuration may set. It is "" for this
// machine.
func (h *host) sshHost(ctx context.Context) string {
	if h.ssh == nil {
		return ""
	}
	if h.ssh.sockets != "" {
		settings, _ := h.ssh.on(ctx, h.login, "true", "-G").Output() // other clients have no -G
		for line := range strings.Lines(string(settings)) {
			if host, ok := strings.CutPrefix(line, "hostname "); ok {
				return strings.TrimSpace(host)
			}
		}
	}
	return withoutUser(h.login)
}

// otherUser matches what cloud-init makes the key of root answer.
var otherUser = lazyregexp.New(`login as the user "([a-z_][a-z0-9_.-]*)"`)

// askedUser returns the user as whom a refused login should be repeated, or "".
func askedUser(err error) string {
	if exit := new(exitError); errors.As(err, &exit) {
		if found := otherUser.FindStringSubmatch(exit.said); found != nil {
			return found[1]
		}
	}
	return ""
}

// call is one remote command.
type call struct {
	words []string  // a function of the script with its arguments; everybody there can see them
	input io.Reader // what must not be seen, and what is long
	limit time.Duration
	each  func(line string) // is told of each line of the answer when it comes; nil: nobody is
	asks  bool              // ssh may ask for a password, so nothing else is printed meanwhile
	batch bool              // ssh must not ask for anything
	again bool              // this is the second try

	script string // "": machine.sh
}

// lineWriter passes on the lines after the answers marker.
type lineWriter struct {
	each  func(string)
	begun bool
	rest  []byte
}

func (w *lineWriter) Write(b []byte) (int, error) {
	w.rest = append(w.rest, b...)
	for {
		line, rest, whole := bytes.Cut(w.rest, []byte("\n"))
		if !whole {
			return len(b), nil
		}
		if w.begun {
			w.each(string(line))
		}
		w.begun = w.begun || strings.HasSuffix(string(line)+"\n", answers)
		w.rest = rest
	}
}

// exitError is a failed remote command; its text is the command's output.
type exitError struct {
	code int
	said string
}

func (e *exitError) Error() string { return e.said }

// do runs a call on a machine and returns its output. Errors: Unavailable if the login fails;
// exitError.
func (h *host) do(ctx context.Context, c call) (string, error) {
	c.limit = cmp.Or(c.limit, stepTime)
	line := asRootLine(cmp.Or(c.script, script), c.words)
	limited, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	cmd := exec.CommandContext(limited, "sh", "-c", line)
	if h.ssh != nil {
		var flags []string
		if c.batch && h.ssh.sockets != "" {
			flags = []string{"-o", "BatchMode=yes"}
		}
		cmd = h.ssh.on(limited, h.login, line, flags...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // at a prompt, it then restores the terminal
	}
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = c.input, &out, &errs, farewell
	if c.each != nil {
		cmd.Stdout = io.MultiWriter(&out, &lineWriter{each: c.each})
	}
	if c.each == nil && !c.asks {
		go h.showBusy(limited, c.step())
	}
	err := cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	_, answer, begun := strings.Cut(out.String(), answers)
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return "", context.Canceled
	case limited.Err() != nil:
		return "", honeyant.E("fleet.do", honeyant.Unavailable, "", fmt.Errorf("it did not finish %s within %s", c.step(), c.limit))
	case err == nil && begun:
		return answer, nil
	case !begun && !c.again && c.input == nil && strings.Contains(errs.String(), "connect to new control master"):
		c.again = true // ssh gave up on its own background process, before it ran anything
		return h.do(ctx, c)
	case errors.As(err, &exit) && exit.ExitCode() == noLogin:
		return "", honeyant.E("fleet.do", honeyant.Unavailable, "", fmt.Errorf("cannot log in: %s. Try: ssh %s", lastLine(errs.String()), h.login))
	case errors.As(err, &exit) && !begun: // a forced command may explain itself on either stream
		said := strings.TrimSpace(lastLine(out.String()) + "\n" + errs.String())
		return "", &exitError{exit.ExitCode(), cmp.Or(said, "the login ends without running the command")}
	case errors.As(err, &exit):
		return answer, &exitError{exit.ExitCode(), message(errs.String())}
	case err == nil:
		return "", errors.New("the login does not run commands: is there a shell?")
	}
	return "", honeyant.E("fleet.do", honeyant.Unavailable, "", err)
}

// step names a call for the user.
func (c *call) step() string {
	if slices.Contains(c.words, "--install") {
		return "the packages"
	}
	if c.words[0] == "present" || c.words[0] == "staged" {
		return "honeyant " + c.words[1]
	}
	if c.words[0] == "stage" {
		return "the copy"
	}
	return c.words[0]
}

// showBusy says that a step is still running, until ctx ends.
func (h *host) showBusy(ctx context.Context, step string) {
	for began := time.Now(); wait.For(ctx, progressEvery) == nil; {
		h.say(fmt.Sprintf("still waiting for %s (%s)", step, time.Since(began).Round(time.Second)))
	}
}

// message returns the text of an error that honeyant has printed, as JSON or not.
func message(printed string) string {
	var e struct{ Error string }
	if start := strings.Index(printed, "{"); start >= 0 && json.Unmarshal([]byte(printed[start:]), &e) == nil && e.Error != "" {
		return e.Error
	}
	return strings.TrimPrefix(strings.TrimSpace(printed), "honeyant: ")
}

// ask is do for a command of honeyant that prints JSON, also when it fails.
func (h *host) ask(ctx context.Context, to any, c call) error {
	answer, err := h.do(ctx, c)
	var exit *exitError
	if err != nil && (!errors.As(err, &exit) || answer == "") {
		return err
	}
	if bad := json.Unmarshal([]byte(answer), to); bad != nil {
		return errors.Join(err, fmt.Errorf("unexpected output from the machine: %.80q", answer))
	}
	return nil
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.TrimRight(strings.TrimSpace(lines[len(lines)-1]), ".")
}
