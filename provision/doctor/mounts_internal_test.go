package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestDoctorNamesMissingMounts(t *testing.T) {
	if all := checkMounts(&api.Status{Mounts: []api.MountStatus{{Path: "/a"}}}); len(all) != 0 {
		t.Errorf("a mount that is there: %+v", all)
	}
	all := checkMounts(&api.Status{Missing: []api.MissingMount{{Path: "/a", Reason: "no leader"}, {Path: "/b", Reason: "somebody has unmounted it", Unmounted: true}},
		Mounts: []api.MountStatus{{Path: "/c", Hidden: 7}}})
	for i, want := range []struct {
		level      Level
		says, mend string
	}{{Bad, "/a is not mounted: no leader", "honeyant umount /a"}, {Bad, "/b is not mounted", "honeyant mount /b"}, {Note, "below /c (7)", "honeyant help"}} {
		if len(all) != 3 || all[i].Level != want.level || !strings.Contains(all[i].Text, want.says) || !strings.HasPrefix(all[i].Mend, want.mend) {
			t.Fatalf("%d: %+v, want %+v", i, all, want)
		}
	}
}

func TestDoctorNamesLocksOnDirectories(t *testing.T) {
	mounts := []proc.Mount{{Minor: 40, Type: "tmpfs", Point: "/run"}, {Minor: 41, Type: "fuse.honeyant", Point: "/srv/colony"}}
	all := checkDirectoryLocks([]proc.Flock{{PID: 7, Minor: 40, Ino: 5}, {PID: 8, Minor: 41, Ino: 6}, {PID: 9, Major: 8, Minor: 41}}, mounts)
	if len(all) != 1 || !strings.Contains(all[0].Text, "process 8 has a flock on a directory in /srv/colony") {
		t.Errorf("%+v", all)
	}
}

// A user who may not ask the daemon is not told that there is none.
func TestDoctorAsAnotherUser(t *testing.T) {
	f := checkDaemon(t.TempDir(), daemonNow{err: honeyant.E("", honeyant.Permission, "", nil)})
	if f.Level != Note || !strings.Contains(f.Mend, "sudo") {
		t.Errorf("%+v", f)
	}
}

func TestDoctorAfterAFailedJoin(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		file string
		want Level
	}{{"node.key", Note}, {"node.crt", Bad}} {
		path := filepath.Join(dir, "identity", step.file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if f := checkDaemon(dir, daemonNow{err: honeyant.Unavailable}); f.Level != step.want {
			t.Errorf("with %s and no daemon: %+v", step.file, f)
		}
	}
}
