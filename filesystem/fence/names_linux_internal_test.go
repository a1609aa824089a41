//go:build linux

package fence

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestStrangerWithALosersIDIsNotFenced(t *testing.T) {
	var table Table
	loser := &ancestry{seen: proc.Now() - 1}
	loser.id = start(t, nil)
	table.LoseNames([]Authors{table.changeBy(loser)})
	if table.BarsChanges(loser.id) {
		t.Error("a process that started later is fenced")
	}
}

func TestLoginShellAnswersForNoCommand(t *testing.T) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = master.Close() }) // nothing was written
	n, err := unix.IoctlGetUint32(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	for _, login := range []bool{true, false} {
		var table Table
		shell := table.families.of(start(t, func(c *exec.Cmd) {
			c.Stdin = terminal
			c.SysProcAttr.Setsid = true
			c.SysProcAttr.Setctty = login
		}), maxAncestors)
		command := &ancestry{id: ended, parent: shell, group: shell.group, user: shell.user}
		table.LoseNames([]Authors{table.changeBy(command)})
		if table.BarsChanges(shell.id) == login {
			t.Errorf("a session leader with a terminal: %v; fenced: %v", login, login)
		}
	}
}
