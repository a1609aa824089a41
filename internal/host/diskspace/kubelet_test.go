package diskspace

import (
	"errors"
	"os"
	"testing"
)

func TestOnlyAWatchedDiskNeedsRoom(t *testing.T) {
	root := t.TempDir()
	needs := func(when, path string, want int64, err error) {
		t.Helper()
		if got := Kubelet(root).Needs(path, 1000); err != nil || got != want {
			t.Errorf("%s: %d bytes, want %d; %v", when, got, want, err)
		}
	}
	needs("with images but no kubelet", root, 0, os.MkdirAll(root+"/var/lib/containerd", 0o700))
	needs("on the disk of its images", root, 150, os.Symlink("/proc", root+"/var/lib/kubelet"))
	needs("on its own disk", "/proc", 150, nil)
	needs("on another disk", root, 0, os.Remove(root+"/var/lib/containerd"))
	needs("with k0s", root, 150, errors.Join(os.Remove(root+"/var/lib/kubelet"), os.MkdirAll(root+"/var/lib/k0s/kubelet", 0o700)))
}
