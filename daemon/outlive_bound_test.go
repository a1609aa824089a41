package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A bound file without a name outlives a restart and a crash of the daemon.
func TestMountOfAFileOutlivesTheDaemon(t *testing.T) {
	p := newProcesses(t, 1, nil)[0]
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	save := func(path, text string) {
		must(os.WriteFile(path+".new", []byte(text), 0o644), os.Rename(path+".new", path))
	}
	source, unbound, point := p.path+"/bound", p.path+"/unbound", filepath.Join(t.TempDir(), "point")
	for _, path := range []string{source, unbound, point} {
		save(path, "old")
	}
	must(unix.Mount(source, point, "", unix.MS_BIND, ""))
	defer unix.Unmount(point, unix.MNT_DETACH)
	save(source, "new")
	// Only the ledger tells the next daemon of a mount that is covered.
	must(unix.Mount("cover", filepath.Dir(point), "tmpfs", 0, ""))
	defer unix.Unmount(filepath.Dir(point), unix.MNT_DETACH)
	for _, how := range []syscall.Signal{syscall.SIGHUP, syscall.SIGKILL} {
		p.end(how)
		p.start()
	}

	fd, err := unix.Open(unbound, unix.O_PATH|unix.O_CLOEXEC, 0)
	must(err)
	defer unix.Close(fd)
	save(unbound, "new") // the bound file would not outlast this one
	for end := time.Now().Add(time.Minute); unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_SIZE, new(unix.Statx_t)) == nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("a replaced file is not deleted")
		}
	}
	must(unix.Unmount(filepath.Dir(point), unix.MNT_DETACH))
	if got, err := os.ReadFile(point); string(got) != "old" {
		t.Errorf("the bound file has %q: %v", got, err)
	}
}
