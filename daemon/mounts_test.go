package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// makeFile makes a file without Go's poller, which would ask the mount that this process serves.
func makeFile(path string) error {
	fd, err := unix.Open(path, unix.O_CREAT|unix.O_WRONLY|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return err
	}
	return unix.Close(fd)
}

// needMounts skips where nothing can be mounted.
func needMounts(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("mounts are left out of short runs")
	}
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and /dev/fuse to mount")
	}
}

// point is a mount point of a node of its own.
type point struct {
	t    *testing.T
	n    *Node
	dir  string // the node's
	path string
	file string // in the colony
}

func newPoint(t *testing.T) *point {
	t.Helper()
	needMounts(t)
	n, dir := founded(t)
	above := filepath.Join(t.TempDir(), "srv")
	if err := os.Mkdir(above, 0o755); err != nil {
		t.Fatal(err)
	}
	p := &point{t: t, n: n, dir: dir, path: filepath.Join(above, "colony")} // mount makes it
	p.file = filepath.Join(p.path, "file")
	t.Cleanup(func() { _ = fuse.Unmount(context.Background(), p.path) }) // its guard
	if err := p.command("mount"); err != nil {
		t.Fatal(err)
	}
	p.back("the first mount")
	return p
}

func (p *point) command(name string) error {
	return p.n.Command(p.t.Context(), name, MountRequest{Path: p.path}, nil)
}

func (p *point) status() (s api.Status) {
	p.t.Helper()
	if err := p.n.Command(p.t.Context(), "status", nil, &s); err != nil {
		p.t.Fatal(err)
	}
	return s
}

// mountID returns the kernel's ID of what is mounted at the point, or 0.
func (p *point) mountID() (id int) {
	p.t.Helper()
	all, err := proc.Mounts()
	if err != nil {
		p.t.Fatal(err)
	}
	for _, m := range all {
		if m.Point == p.path {
			id = m.ID
		}
	}
	return id
}

// back waits until the mount is there, and checks that it works.
func (p *point) back(after string) {
	p.t.Helper()
	p.n.AwaitReady(p.t.Context(), func(string) {})
	if s := p.status(); len(s.Mounts) != 1 || len(s.Missing) != 0 || s.Health == "critical" {
		p.t.Fatalf("after %s: %+v, missing %+v, %s %q", after, s.Mounts, s.Missing, s.Health, s.Summary)
	}
	if err := makeFile(p.file); err != nil {
		p.t.Fatalf("after %s: %v", after, err)
	}
}

// restart runs meanwhile between the end of a daemon and the start of the next.
func (p *point) restart(meanwhile func() error) {
	p.t.Helper()
	if err := p.n.Close(); err != nil {
		p.t.Error(err)
	}
	if err := makeFile(p.file); !errors.Is(err, unix.ENOTCONN) {
		p.t.Errorf("a file is made while no daemon runs: %v", err)
	}
	if err := meanwhile(); err != nil {
		p.t.Error(err)
	}
	next, err := Open(p.t.Context(), p.dir, Options{})
	if err != nil {
		p.t.Fatal(err)
	}
	p.n = next
	p.t.Cleanup(func() { next.Close() })
}

// A mount that is to be there comes back, whatever the matter is, and nobody writes below it
// meanwhile.
func TestMountsComeBack(t *testing.T) {
	p := newPoint(t)
	unguard := func() error { return fuse.Unmount(t.Context(), p.path) }
	p.restart(func() error { return nil })
	p.back("a restart")

	p.restart(func() error { // as a program wrote there before mount points were guarded
		return errors.Join(unguard(), makeFile(filepath.Join(p.path, "stray")))
	})
	p.back("a restart with a file below")
	if s := p.status(); s.Mounts[0].Hidden != 1 || !strings.Contains(strings.Join(s.Summary, "\n"), "The mount at "+p.path+" hides files (1)") {
		t.Errorf("the file below is not told of: %+v, %q", s.Mounts, s.Summary)
	}

	above := filepath.Dir(p.path)
	p.restart(func() error { return errors.Join(unguard(), os.Rename(above, above+"-away")) }) // the disk with the directory comes later
	for s := p.status(); ; s = p.status() {
		if len(s.Missing) != 1 || s.Health != "critical" {
			t.Fatalf("without its directory: missing %+v, %s", s.Missing, s.Health)
		}
		if strings.Contains(s.Missing[0].Reason, "no such directory") {
			break
		}
		time.Sleep(time.Millisecond)
	}
	if err := os.Rename(above+"-away", above); err != nil {
		t.Fatal(err)
	}
	p.back("the directory")
}

// A mount that was taken off is missing until somebody mounts it again or gives it up; one that the
// kernel has ended comes back.
func TestMountsTakenOff(t *testing.T) {
	p := newPoint(t)
	use := func() {
		t.Helper()
		fd, err := unix.Open(p.file, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Close(fd) }) // its file system is gone
	}
	use()
	ended := p.mountID()                                                          // no other mount gets it while the file is open
	if err := unix.Unmount(p.path, unix.MNT_FORCE); !errors.Is(err, unix.EBUSY) { // ends the connection and leaves the mount
		t.Errorf("umount -f of a mount in use: %v", err)
	}
	for began := time.Now(); p.mountID() == ended; time.Sleep(time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the daemon does not take the dead mount away")
		}
	}
	p.back("the end of the connection")

	use()
	if err := unix.Unmount(p.path, unix.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	s := p.status()
	if len(s.Mounts) != 0 || len(s.Missing) != 1 || !s.Missing[0].Unmounted || s.Health != "critical" || !strings.Contains(s.Summary[0], p.path+" is not mounted on ") {
		t.Errorf("after umount(8): %+v, missing %+v, %s %q", s.Mounts, s.Missing, s.Health, s.Summary)
	}
	var f alerts.Facts
	if raw, err := p.n.commands.ServeFacts(t.Context(), 0, 0, nil); err != nil || json.Unmarshal(raw, &f) != nil || len(f.MissingMounts()) != 1 || f.MissingMounts()[0].Path != p.path {
		t.Errorf("the leader is told %+v", f.MissingMounts())
	}
	if err := p.command("mount"); err != nil {
		t.Errorf("mounted again while a program still uses the old mount: %v", err)
	}
	p.back("umount(8) and mount")
	if err := p.command("mount"); !errors.Is(err, honeyant.Exist) {
		t.Errorf("mounted twice: %v", err)
	}

	if err := p.command("umount"); err != nil {
		t.Error(err)
	}
	if s := p.status(); len(s.Missing) != 0 || s.Health == "critical" {
		t.Errorf("after umount for good: %+v, %s", s.Missing, s.Health)
	}
	if err := errors.Join(makeFile(p.file), os.RemoveAll(p.path)); err != nil {
		t.Errorf("the directory is not as it was: %v", err)
	}
}

// A daemon that is asked to mount where another one has a volume refuses, and leaves that alone.
func TestMountsOfOthersStay(t *testing.T) {
	needMounts(t)
	one, _ := founded(t)
	other, _ := founded(t)
	point := t.TempDir()
	if err := one.Command(t.Context(), "mount", MountRequest{Path: point, Once: true}, nil); err != nil {
		t.Fatal(err)
	}
	if err := other.Command(t.Context(), "mount", MountRequest{Path: point}, nil); !errors.Is(err, honeyant.Exist) {
		t.Errorf("mounted over another daemon's: %v", err)
	}
	var s api.MountsStatus
	if err := one.Command(t.Context(), "mounts", nil, &s); err != nil || len(s.Mounted) != 1 || makeFile(filepath.Join(point, "f")) != nil {
		t.Errorf("the other's mount does not work any more: %+v, %v", s, err)
	}
}
