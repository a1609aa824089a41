package locks

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// holder is a program that works under a lock, on files in a directory of its own.
type holder struct {
	*program
	take string // the call that takes its lock
}

// startHolders starts a program for each way to hold a lock.
func startHolders(t *testing.T, mount string) (all []holder) {
	for _, way := range []struct{ name, shell, take string }{
		{"fcntl", "", "fcntl lock"},
		{"flock", "", "flock lock"},
		{"inherited", `exec flock "$1/lock" "$0"`, "flock lock"},
		{"child", `exec flock --close "$1/lock" "$0"`, "flock lock"},
		{"orphan", `exec 8<&0 9>"$1/lock" 7<>"$1/shared"; flock 9; "$0" <&8 &`, "flock lock"},
	} {
		dir := filepath.Join(mount, way.name)
		must(t, os.Mkdir(dir, 0o755))
		h := holder{start(t, way.name, dir, way.shell), way.take}
		if way.shell == "" {
			h.gets("ok", "open lock", way.take)
		}
		h.gets("ok", "open db", "write db", "fsync db", "read db", "open journal",
			"open shm", "write shm", "mmap shm", "fsync shm", "store shm")
		all = append(all, h)
	}
	return all
}

var dataFiles = []string{"db", "journal", "shm"}

// takeOver takes the holders' locks on another machine, and writes their files.
func takeOver(t *testing.T, m *localcluster.Machine, holders []holder) (next []*program) {
	for _, h := range holders {
		p := start(t, "next "+h.name, filepath.Join(m.Mount, h.name), "")
		p.gets("ok", "open lock", h.take)
		for _, name := range dataFiles {
			f, err := os.OpenFile(filepath.Join(p.dir, name), os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o644)
			must(t, err)
			_, err = f.WriteString("new")
			must(t, err)
			must(t, f.Close())
		}
		next = append(next, p)
	}
	return next
}

// unmapLimit is how long the kernel may take to unmap a fenced file.
const unmapLimit = 10 * time.Second

func staysOut(t *testing.T, holders []holder) {
	t.Helper()
	for _, h := range holders {
		h.gets("EIO", "read db", "write db", "write db", "fsync db", "read db", "ftruncate db", "fallocate db", "fcntl db", "write journal",
			"open journal", "open another", "truncate journal", "rename journal", "unlink journal", "mkdir directory")
		for end := time.Now().Add(unmapLimit); h.call("store shm") != "SIGBUS"; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Errorf("%s still writes to its mapping", h.name)
				break
			}
		}
	}
	holders[0].gets("EIO", "read lock", "write lock", "unlock lock", "fcntl lock")
	holders[1].gets("EIO", "tryflock lock")
}

func keptNewBytes(t *testing.T, programs []*program) {
	t.Helper()
	for _, p := range programs {
		for _, name := range dataFiles {
			if got, err := os.ReadFile(filepath.Join(p.dir, name)); string(got) != "new" {
				t.Errorf("%s: %s holds %q, %v", p.name, name, got, err)
			}
		}
	}
}

func TestWhoLostALockStaysOut(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	for _, loss := range []struct {
		name       string
		away, back func(*localcluster.Machine)
	}{
		{"daemon paused", func(m *localcluster.Machine) { m.Signal(syscall.SIGSTOP) }, func(m *localcluster.Machine) { m.Signal(syscall.SIGCONT) }},
		{"daemon crashed", (*localcluster.Machine).Crash, (*localcluster.Machine).Start},
	} {
		t.Run(loss.name, func(t *testing.T) {
			c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1})
			other, m := c.Machines[0], c.Machines[1]
			holders := startHolders(t, m.Mount)
			bystander := start(t, "bystander", filepath.Join(m.Mount, "flock"), "")
			bystander.gets("ok", "open own", "write own", "fsync own", "open lock", "open db")
			bystander.gets("EAGAIN", "tryflock lock")
			holders[0].gets("ok", "write db") // still in the daemon's buffer

			loss.away(m)
			next := takeOver(t, other, holders)
			loss.back(m)
			goesOn := func() {
				t.Helper()
				bystander.gets("ok", "read own", "write own", "fsync own", "read db", "read lock", "open more", "close more", "unlink more")
				bystander.gets("EAGAIN", "tryflock lock")
			}
			goesOn() // brings pages of db into the kernel
			staysOut(t, holders)

			m.Crash()
			m.Start()
			goesOn()
			staysOut(t, holders)
			keptNewBytes(t, next)

			for i, h := range holders[:2] {
				h.gets("ok", "close shm", "close lock", "open lock", "mkdir directory")
				h.gets("EIO", "write db")
				h.gets("ok", "close db", "open db", "read db")
				keptNewBytes(t, []*program{h.program, next[i]})
				next[i].gets("ok", "close lock")
				h.gets("ok", h.take, "write db")
			}
		})
	}
}
