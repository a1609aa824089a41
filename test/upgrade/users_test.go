package upgrade_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// userEnv makes this test program a user of a mount. Users are processes of their own, because a
// fork closes open files, and that would wait for the daemon which it is to start.
const userEnv = "HONEYANT_TEST_USER"

// line is what a user appends in its nth step.
func line(n int) []byte { return fmt.Appendf(nil, "%015d\n", n) }

// actUser works in the directory name of the working directory until the local file os.Args[1]
// exists. It never syncs. It prints a line for each step whose calls have all succeeded.
func actUser(name string) int {
	if err := use(name, os.Args[1]); err != nil {
		fmt.Println("FAILED:", err)
		return 1
	}
	return 0
}

func use(name, stop string) error {
	if err := errors.Join(os.Mkdir(name, 0o755), os.Chdir(name)); err != nil {
		return err
	}
	log, err1 := os.OpenFile("log", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	deleted, err2 := os.Create("deleted")
	lock, err3 := os.Create("lock")
	if err := errors.Join(err1, err2, err3, os.Remove("deleted"), unix.Flock(int(lock.Fd()), unix.LOCK_EX),
		unix.FcntlFlock(lock.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})); err != nil {
		return err
	}
	for n := 0; ; n++ {
		if _, err := os.Stat(stop); err == nil {
			return errors.Join(holdsLines(log, n), holdsLines(deleted, n), log.Close(), deleted.Close(), lock.Close())
		}
		_, err1 := log.Write(line(n))
		_, err2 := deleted.Write(line(n))
		err3 := errors.Join(os.WriteFile("next", line(n), 0o644), os.Rename("next", "last"))
		last, err4 := os.ReadFile("last")
		if err := errors.Join(err1, err2, err3, err4); err != nil || !bytes.Equal(last, line(n)) {
			return fmt.Errorf("step %d reads %q: %w", n, last, err)
		}
		if _, err := os.Stdout.Write(line(n)); err != nil {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func holdsLines(f *os.File, count int) error {
	var want []byte
	for n := range count {
		want = append(want, line(n)...)
	}
	got, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	if err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("%s has %d bytes that are not the %d written: %v", f.Name(), len(got), len(want), err)
	}
	return nil
}

// users are one program on each mount.
type users struct {
	c         *localcluster.Colony
	processes []*localcluster.Process
}

func (u *users) stopFile() string           { return filepath.Join(u.c.Dir, "stop") }
func (u *users) outputOf(m *machine) string { return filepath.Join(u.c.Dir, m.Name+".user") }

func startUsers(c *localcluster.Colony) *users {
	u := &users{c: c}
	self, err := os.Executable()
	c.Must(err)
	for _, m := range c.Machines {
		cmd := m.Command(context.Background(), self, u.stopFile())
		cmd.Dir, cmd.Env = m.Mount, append(os.Environ(), userEnv+"="+m.Name+"-user")
		u.processes = append(u.processes, m.Spawn(cmd, u.outputOf(m)))
	}
	u.check()
	return u
}

// said returns a user's output, unless it has failed.
func (u *users) said(m *machine) []byte {
	out, err := os.ReadFile(u.outputOf(m))
	u.c.Must(err)
	if _, fault, failed := bytes.Cut(out, []byte("FAILED:")); failed {
		u.c.T.Fatalf("the program on %s has failed:%s", m.Name, fault)
	}
	return out
}

// check waits for another step of each user, and tries to take its locks from all machines.
func (u *users) check() {
	u.c.T.Helper()
	for _, m := range u.c.Machines {
		before := len(u.said(m))
		u.c.Until(patience, "the program on "+m.Name+" to go on", func() bool { return len(u.said(m)) > before })
	}
	for _, m := range u.c.Machines {
		for _, from := range u.c.Machines {
			f, err := os.OpenFile(filepath.Join(from.Mount, m.Name+"-user/lock"), os.O_RDWR, 0)
			u.c.Must(err)
			whole := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
			ranged := unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
			u.c.Must(f.Close())
			if whole != unix.EAGAIN || ranged != unix.EAGAIN {
				u.c.T.Fatalf("%s asks for the locks of the program on %s: flock %v, fcntl %v", from.Name, m.Name, whole, ranged)
			}
		}
	}
}

// finish ends the users, and reads what they wrote on another machine.
func (u *users) finish() {
	u.c.T.Helper()
	u.c.Must(os.WriteFile(u.stopFile(), nil, 0o644))
	for i, m := range u.c.Machines {
		if !u.processes[i].Exited(patience) {
			u.c.T.Fatalf("the program on %s does not end", m.Name)
		}
		want, other := u.said(m), u.c.Machines[(i+1)%len(u.c.Machines)]
		if got, err := os.ReadFile(filepath.Join(other.Mount, m.Name+"-user/log")); err != nil || !bytes.Equal(got, want) {
			u.c.T.Errorf("%s reads %d bytes that are not the %d which %s wrote: %v", other.Name, len(got), len(want), m.Name, err)
		}
	}
}
