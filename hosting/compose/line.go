// This file parses and extends Compose's command line. Since a --file turns off Compose's own
// search, a line with an override also names the files that Compose would have found, in the same
// order.

package compose

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Line is a command line of `docker compose up` or `docker-compose up`, perhaps behind `env`.
type Line struct {
	Dir  string              // in which it starts
	User *syscall.Credential // nil: the caller's
	Env  []string            // added to the caller's

	bare    bool     // it gets only the caller's variables that describe the machine
	program []string // up to Compose's own flags
	flags   []string
	up      []string // what follows "up"
	input   string   // the project, if its file is "-"
}

// Parse returns nil for any other command, and for one that names another engine.
func Parse(dir string, args []string) *Line {
	at := 0
	if len(args) > 0 && filepath.Base(args[0]) == "env" {
		at++
		for at < len(args) && strings.Contains(args[at], "=") && !strings.HasPrefix(args[at], "-") {
			at++
		}
	}
	up := slices.Index(args, "up")
	switch {
	case up <= at:
		return nil
	case filepath.Base(args[at]) == "docker" && args[at+1] == "compose":
		at += 2
	case filepath.Base(args[at]) == "docker-compose":
		at++
	default:
		return nil
	}
	for _, arg := range args[:up] {
		name, _, _ := strings.Cut(arg, "=")
		if slices.Contains([]string{"DOCKER_HOST", "DOCKER_CONTEXT", "-H", "--host", "-c", "--context", "run", "exec"}, name) {
			return nil
		}
	}
	return &Line{Dir: dir, program: args[:at], flags: args[at:up], up: args[up+1:]}
}

// Command returns any command with the line's user, who may have the password of a registry.
func (l *Line) Command(ctx context.Context, args ...string) *exec.Cmd {
	const pipeDeadline = 5 * time.Second // a plugin may outlive its killed parent
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	isLeftOut := func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return l.bare && !machineVariable.MatchString(name)
	}
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isLeftOut), l.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: l.User}
	cmd.WaitDelay = pipeDeadline
	return cmd
}

// Compose returns the line with another verb than "up".
func (l *Line) Compose(ctx context.Context, args ...string) *exec.Cmd {
	// The shell changes the directory. If the fork did, a hung mount would stop this whole process.
	enter := []string{"/bin/sh", "-c", `cd "$0" && exec "$@"`, l.Dir}
	return l.Command(ctx, slices.Concat(enter, l.program, l.flags, args)...)
}

// Run returns an error with the command's last words. Its Stderr, if set, gets them too.
func Run(cmd *exec.Cmd) error {
	const longest = 300
	var said bytes.Buffer
	cmd.Stderr = io.MultiWriter(&said, cmp.Or(cmd.Stderr, io.Discard))
	err := cmd.Run()
	if err == nil {
		return nil
	}
	words := strings.Join(strings.Fields(said.String()), " ")
	return fmt.Errorf("%s (%w)", strings.ToValidUTF8(words[max(0, len(words)-longest):], ""), err)
}

// values returns all values of a flag that has only a long name.
func values(args []string, flag string) (all []string) {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			all = append(all, value)
		} else if arg == flag && i+1 < len(args) {
			all = append(all, args[i+1])
		}
	}
	return all
}

func (l *Line) absolute(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(l.Dir, path)
}

// home returns the directory in which Compose begins to look, given the first of its files or "".
func (l *Line) home(file string) string {
	return l.absolute(cmp.Or(cmp.Or(values(l.flags, "--project-directory")...), filepath.Dir(file)))
}

func (l *Line) firstFile() string { return flagValue(l.flags, "-f", "--file") }

// variable returns one of Compose's own settings, from the environment or its file.
func (l *Line) variable(name string) (value string) {
	files := values(l.flags, "--env-file")
	if len(files) == 0 {
		files = []string{l.home(l.firstFile()) + "/.env"}
	}
	for _, file := range files {
		text, _ := os.ReadFile(l.absolute(file)) // it is optional
		for line := range strings.Lines(string(text)) {
			key, rest, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
			if strings.TrimSpace(key) == name {
				rest, _, _ = strings.Cut(rest, " #")
				value = strings.Trim(strings.TrimSpace(rest), `"'`)
			}
		}
	}
	for _, setting := range slices.Concat(os.Environ(), l.Env, l.program) {
		if rest, ok := strings.CutPrefix(setting, name+"="); ok {
			value = rest
		}
	}
	return value
}

// impliedFiles returns the files that Compose reads if the line names none.
func (l *Line) impliedFiles(first bool) []string {
	if l.firstFile() != "" {
		return nil
	}
	if list := l.variable("COMPOSE_FILE"); list != "" {
		return strings.Split(list, cmp.Or(l.variable("COMPOSE_PATH_SEPARATOR"), ":"))
	}
	mains := "compose.yaml compose.yml docker-compose.yml docker-compose.yaml"
	if first {
		mains = "docker-compose.yml docker-compose.yaml compose.yml compose.yaml"
	}
	const overrides = "compose.override.yml compose.override.yaml docker-compose.override.yml docker-compose.override.yaml"
	for dir := l.home(""); ; dir = filepath.Dir(dir) {
		if found := firstIn(dir, mains); found != nil || dir == "/" {
			return append(found, firstIn(dir, overrides)...)
		}
	}
}

func firstIn(dir, names string) []string {
	for name := range strings.FieldsSeq(names) {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return []string{filepath.Join(dir, name)}
		}
	}
	return nil
}

// Args returns the line.
func (l *Line) Args() []string { return slices.Concat(l.program, l.flags, []string{"up"}, l.up) }

// With returns the line with one more file, which overrides the others.
func (l *Line) With(c *Config, override string) []string {
	args := slices.Concat(l.program, l.flags)
	files := l.impliedFiles(c.First)
	if len(files) > 0 {
		args = append(args, l.keptEnvFile(files[0])...)
	}
	for _, file := range append(files, override) {
		args = append(args, "-f", file)
	}
	return slices.Concat(args, []string{"up"}, l.up)
}

// keptEnvFile returns the flag that keeps the .env once the first of the implied files is named.
// Compose would then look beside that file.
func (l *Line) keptEnvFile(first string) (flag []string) {
	if l.home(first) != l.home("") && len(values(l.flags, "--env-file")) == 0 {
		for _, env := range firstIn(l.home(""), ".env") {
			flag = append(flag, "--env-file", env)
		}
	}
	return flag
}
