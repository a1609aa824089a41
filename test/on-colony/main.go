// On-colony runs a command beside a mounted colony on loopback. test/on-colony.sh describes it.
// With -drive, a script runs the colony step by step instead: see drive.go.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/testcolony"
)

// script stands in for a test.
type script struct {
	cleanups []func()
	failed   bool
	failure  string // the last one
	code     int    // of the command
}

func (s *script) Helper()                           {}
func (s *script) Cleanup(f func())                  { s.cleanups = append(s.cleanups, f) }
func (s *script) Failed() bool                      { return s.failed }
func (s *script) Logf(format string, args ...any)   { fmt.Fprintf(os.Stderr, format+"\n", args...) }
func (s *script) Fatalf(format string, args ...any) { s.Errorf(format, args...); runtime.Goexit() }
func (s *script) Skipf(format string, args ...any)  { s.Fatalf(format, args...) }

func (s *script) Errorf(format string, args ...any) {
	s.failed, s.failure = true, fmt.Sprintf(format, args...)
	s.Logf("%s", s.failure)
}

// do runs f until it returns or calls Fatalf.
func (s *script) do(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
}

func main() {
	s := &script{}
	s.do(s.run)
	for _, f := range slices.Backward(s.cleanups) {
		s.do(f)
	}
	if s.failed {
		s.code = cmp.Or(s.code, 1)
	}
	os.Exit(s.code)
}

func (s *script) run() {
	if slices.Equal(os.Args[1:], []string{"-drive"}) {
		s.drive(os.Stdin, os.Stdout)
		return
	}
	machines, err := strconv.Atoi(cmp.Or(os.Getenv("HONEYANT_NODES"), "3"))
	if err != nil || machines < 1 || len(os.Args) < 2 {
		s.Fatalf("usage: [HONEYANT_NODES=3] on-colony COMMAND...")
	}
	flags, set := os.LookupEnv("HONEYANT_MOUNT_FLAGS")
	if !set {
		flags = "--once"
	}
	c := testcolony.Start(s, testcolony.Options{Machines: machines, Memory: os.Getenv("HONEYANT_MEMORY"),
		MountFlags: strings.Fields(flags), Prepare: addSetting})
	var daemons []string
	for _, m := range c.Machines {
		daemons = append(daemons, strconv.Itoa(m.Daemon().Pid()))
	}
	cmd := exec.Command(os.Args[1], os.Args[2:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "COLONY="+c.Dir, "DAEMONS="+strings.Join(daemons, " "))
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		s.code, err = exit.ExitCode(), nil
	}
	c.Must(err)
}

func addSetting(m *testcolony.Machine) {
	path := filepath.Join(m.Dir, "honeyant.toml")
	old, err := os.ReadFile(path)
	m.Colony.Must(err)
	m.Colony.Must(os.WriteFile(path, append([]byte(os.Getenv("HONEYANT_SETTING")+"\n"), old...), 0o644))
}
