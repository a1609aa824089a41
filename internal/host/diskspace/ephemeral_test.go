package diskspace

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestOnlyVolumesLast(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(top)
	if err := os.Mkdir("srv", 0o755); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"in": "srv/not/yet", "srv/out": top + "/var/backups", "srv/loop": "loop"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	table := []proc.Mount{
		{Point: "/", Root: "/", Type: "overlay"},
		{Point: top + "/srv", Root: "/srv", Type: "ext4", Shared: true},
		{Point: top + "/srv/colony", Root: "/", Type: "fuse.honeyant"},
		{Point: top + "/shm", Root: "/", Type: "tmpfs"},
		{Point: top + "/keys", Root: "/keys", Type: "tmpfs"},
		{Point: top + "/scratch", Root: "/var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/scratch", Type: "ext4"},
	}
	for path, lasts := range map[string]bool{
		"srv": true, top + "/srv/new/copy": true, "srv/colony/a": true, "keys/a": true, "in/a": true, "in/../a": true,
		"/": false, "var/backups": false, "srv2": false, "srv/../a": false, "srv/out/a": false, "srv/loop": false, "shm/a": false, "scratch/a": false,
	} {
		if err := refuse(table, path); (err == nil) != lasts {
			t.Errorf("%s: %v", path, err)
		}
	}
}
