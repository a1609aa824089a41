// On-colony runs a command beside a mounted colony on loopback. test/on-colony.sh describes it.
// With -drive, a script runs the colony step by step instead: see drive.go.
package main

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func main() {
	s, code := &localcluster.Script{Log: os.Stderr}, 0
	err := s.Try(func() {
		if slices.Equal(os.Args[1:], []string{"-drive"}) {
			drive(s, os.Stdin, os.Stdout)
		} else {
			code = run(s)
		}
	})
	if errors.Join(err, s.End()) != nil {
		code = cmp.Or(code, 1)
	}
	os.Exit(code)
}

// run returns the command's exit code.
func run(s *localcluster.Script) (code int) {
	machines, err := strconv.Atoi(cmp.Or(os.Getenv("HONEYANT_NODES"), "3"))
	if err != nil || machines < 1 || len(os.Args) < 2 {
		s.Fatalf("usage: [HONEYANT_NODES=3] on-colony COMMAND...")
	}
	c := localcluster.Start(s, localcluster.Options{Machines: machines, Memory: os.Getenv("HONEYANT_MEMORY"),
		MountFlags: strings.Fields(os.Getenv("HONEYANT_MOUNT_FLAGS")), Prepare: addSetting})
	var daemons []string
	for _, m := range c.Machines {
		daemons = append(daemons, strconv.Itoa(m.Daemon().Pid()))
	}
	cmd := exec.Command(os.Args[1], os.Args[2:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "COLONY="+c.Dir, "DAEMONS="+strings.Join(daemons, " "))
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		code, err = exit.ExitCode(), nil
	}
	c.Must(err)
	return code
}

func addSetting(m *localcluster.Machine) {
	path := filepath.Join(m.Dir, "honeyant.toml")
	old, err := os.ReadFile(path)
	m.Colony.Must(err)
	m.Colony.Must(os.WriteFile(path, append([]byte(os.Getenv("HONEYANT_SETTING")+"\n"), old...), 0o644))
}
