package csi

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func (m *machine) delete(t *testing.T, volume string) error {
	_, err := m.DeleteVolume(t.Context(), &spec.DeleteVolumeRequest{VolumeId: volume})
	return err
}

// The kernel calls a live mount deleted while it looks its name up again.
func mountsThatSeemDeleted(t *testing.T, a, b *machine) {
	must(t, errors.Join(a.create(request("seems", once, 0)), a.publish("seems", "p", capability(once)), a.publish("seems", "q", capability(once))))
	readTable = func() ([]proc.Mount, error) {
		all, err := proc.Mounts()
		for i := range all {
			if all[i].Root == "/volumes/seems" {
				all[i].Root += "//deleted"
			}
		}
		return all, err
	}
	defer func() { readTable = proc.Mounts }()
	f, err := os.Create(a.at("p", "f"))
	must(t, errors.Join(err, a.unpublish("seems", "q")))
	_, err = f.WriteString("row")
	must(t, errors.Join(err, f.Close()))
	refused(t, a.publish("seems", "q", capability(onePod)), codes.FailedPrecondition, "is for one pod")
	b.OK("owner", "take", "--force", b.driver.volumes.Path("seems"))
	b.OK("owner", "release", b.driver.volumes.Path("seems"))
	refused(t, a.publish("seems", "q", capability(once)), codes.FailedPrecondition, "has lost the volume")
	must(t, a.unpublish("seems", "p"))
}

// hide binds a directory in a namespace of its own, whose only process cannot see that mount.
func hide(t *testing.T, dir string) (end func()) {
	cmd := exec.Command("/usr/bin/python3", "-S", "-c", `import ctypes, os, sys
assert ctypes.CDLL(None).mount(sys.argv[1].encode(), b"/mnt", None, 4096, None) == 0 # MS_BIND
os.chroot(".")
print(flush=True)
sys.stdin.read()`, dir)
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = t.TempDir(), t.Output(), &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	must(t, cmd.Start())
	t.Cleanup(func() { in.Close() })
	_, err := out.Read(make([]byte, 1))
	must(t, err)
	return func() { must(t, errors.Join(in.Close(), cmd.Wait())) }
}

// Each of these uses is one that the driver's own table of mounts does not show.
func hiddenUses(t *testing.T, a, b *machine) {
	open := func(t *testing.T, dir string) *os.File {
		f, err := os.Create(dir + "/f")
		must(t, errors.Join(err, f.Truncate(1)))
		return f
	}
	for by, begin := range map[string]func(t *testing.T, dir string) (end func()){
		"a mount at": hide,
		"process": func(t *testing.T, dir string) func() {
			f := open(t, dir)
			return func() { must(t, f.Close()) }
		},
		"an open file": func(t *testing.T, dir string) func() {
			f := open(t, dir)
			pages, err := syscall.Mmap(int(f.Fd()), 0, 1, syscall.PROT_WRITE, syscall.MAP_SHARED)
			must(t, errors.Join(err, f.Close()))
			return func() { must(t, syscall.Munmap(pages)) }
		},
	} {
		name := strings.ReplaceAll(by, " ", "-")
		must(t, errors.Join(a.create(request(name, once, 0)), a.publish(name, "h", capability(once))))
		end := begin(t, a.driver.volumes.Path(name))
		refused(t, a.unpublish(name, "h"), codes.FailedPrecondition, "still in use on this machine, by "+by)
		if owner := a.owner(t, name); owner != "n1" {
			t.Errorf("with %s, the owner is %q", by, owner)
		}
		end()
		must(t, errors.Join(a.unpublish(name, "h"), b.delete(t, name)))
	}
}

func usedVolumesStay(t *testing.T, a, b *machine) {
	for name, mode := range map[string]spec.VolumeCapability_AccessMode_Mode{"written": many, "read": readers} {
		must(t, errors.Join(a.create(request(name, mode, 0)), a.publish(name, "u", capability(mode))))
		for _, m := range []*machine{a, b} {
			refused(t, m.delete(t, name), codes.FailedPrecondition, "in use on n1, by a mount at")
		}
		dir, err := os.Open(a.driver.volumes.Path(name))
		must(t, errors.Join(err, a.unpublish(name, "u")))
		refused(t, b.delete(t, name), codes.FailedPrecondition, "in use on n1, by process")
		must(t, errors.Join(dir.Close(), b.delete(t, name)))
	}
}
