package fuse_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// asUser makes calls with the file permissions of a user.
func asUser(uid int, calls func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Setfsuid(uid) // it never reports an error
	defer unix.Setfsuid(0)
	return calls()
}

// openAs opens and closes a file as a user.
func openAs(uid int, path string, flags int) error {
	return asUser(uid, func() error {
		fd, err := unix.Open(path, flags|unix.O_CLOEXEC, 0o600)
		if err != nil {
			return err
		}
		return unix.Close(fd)
	})
}

// The first open after a change elsewhere goes by the new permissions, also of a file in use.
func TestPermissionsChangedElsewhere(t *testing.T) {
	const user = 1001
	changes := map[string]func(path string, allow bool) error{
		"chmod": func(path string, allow bool) error {
			return unix.Chmod(path, map[bool]uint32{true: 0o644, false: 0o600}[allow])
		},
		"chown": func(path string, allow bool) error {
			return unix.Chown(path, map[bool]int{true: user}[allow], 0)
		},
	}
	d := serve(t, 2, notCalm)
	for name, change := range changes {
		for _, growing := range []bool{false, true} {
			file := fmt.Sprint(name, "-growing-", growing)
			t.Run(file, func(t *testing.T) {
				there, here := filepath.Join(d.paths[0], file), filepath.Join(d.paths[1], file)
				succeed(t, os.WriteFile(there, []byte("text"), 0o600))
				log, held := openFor(t, there, os.O_WRONLY|os.O_APPEND), openFor(t, here, os.O_RDONLY)
				var over atomic.Bool
				var writer sync.WaitGroup
				defer writer.Wait()
				defer over.Store(true)
				writer.Go(func() {
					for growing && !over.Load() {
						if _, err := log.WriteString("a line\n"); err != nil {
							t.Error(err)
							return
						}
						time.Sleep(time.Millisecond)
					}
				})
				for round := range 20 {
					allow := round%2 == 0
					_, err := held.ReadAt(make([]byte, 1), 0)
					succeed(t, err, change(there, allow))
					want := map[bool]error{false: unix.EACCES}[allow]
					began := time.Now()
					got := openAs(user, here, unix.O_RDONLY)
					if time.Since(began) >= time.Second {
						t.Logf("change %d: the open has outlasted the wait for its nudge", round)
						time.Sleep(time.Second) // the pause after a failed one
					} else if !errors.Is(got, want) {
						t.Fatalf("after change %d, open returns %v, want %v", round, got, want)
					}
				}
			})
		}
	}
}

// Two users on two machines create one name at once. The later one finds the other's file.
func TestCreateChecksTheFileThatItFinds(t *testing.T) {
	d := serve(t, 2)
	succeed(t, os.Chmod(d.paths[0], 0o777))
	for round := range 100 {
		var got [2]error
		var users sync.WaitGroup
		for n, path := range d.paths {
			users.Go(func() { got[n] = openAs(1001+n, fmt.Sprint(path, "/", round), unix.O_RDWR|unix.O_CREAT|unix.O_TRUNC) })
		}
		users.Wait()
		if got != [2]error{nil, unix.EACCES} && got != [2]error{unix.EACCES, nil} {
			t.Fatalf("round %d: the users got %v", round, got)
		}
	}
}

// The write makes the daemon refresh the file, and so the kernel discard the reply with the mode.
func TestACLOfAFileThatWasJustWritten(t *testing.T) {
	const user = 1001
	path := serve(t, 1).paths[0] + "/f"
	succeed(t, os.WriteFile(path, []byte("text"), 0o600))
	held := openFor(t, path, os.O_RDWR)
	succeed(t, os.WriteFile(path, []byte("more text"), 0o600), held.Chmod(0))
	succeed(t, unix.Setxattr(path, "system.posix_acl_access", acl(user, 6), 0), openAs(user, path, unix.O_RDONLY))
}

// Linux decides who may call chmod by the owner that it has cached.
func TestFormerOwnerChangesNoPermissions(t *testing.T) {
	const user = 1001
	d := serve(t, 2, notCalm)
	for name, change := range map[string]func(path string, fd int) error{
		"chmod":     func(path string, _ int) error { return unix.Chmod(path, 0o777) },
		"fchmod":    func(_ string, fd int) error { return unix.Fchmod(fd, 0o777) },
		"fsetxattr": func(_ string, fd int) error { return unix.Fsetxattr(fd, "system.posix_acl_access", acl(user, 6), 0) },
	} {
		here, there := filepath.Join(d.paths[0], name), filepath.Join(d.paths[1], name)
		succeed(t, os.WriteFile(here, []byte("text"), 0o600), os.Chown(here, user, 0))
		fd := int(openFor(t, here, os.O_RDONLY).Fd())
		succeed(t, os.Chown(there, 0, 0))
		err := asUser(user, func() error { return change(here, fd) })
		info, failed := os.Stat(there)
		succeed(t, failed)
		if err != unix.EPERM && err != unix.ESTALE || info.Mode() != 0o600 {
			t.Errorf("%s by the former owner: %v, and the mode is %v", name, err, info.Mode())
		}
		succeed(t, os.Chown(there, user, 0), unix.Fchmod(fd, 0o640)) // root may
	}
}
