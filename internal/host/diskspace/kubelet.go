// This file finds the disks on which Kubernetes evicts pods when they run short of space.

package diskspace

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// KubeletPercent of such a disk must stay free. It is the highest of a kubelet's default limits.
const KubeletPercent = 15

var (
	// homes are the kubelet's directory: the usual one, then those of k0s and MicroK8s.
	homes = []string{"var/lib/kubelet", "var/lib/k0s/kubelet", "var/snap/microk8s/common/var/lib/kubelet"}
	// images are where its runtimes keep theirs. It watches that disk too.
	images = []string{"var/lib/containerd", "var/lib/containers", "var/lib/docker", "var/lib/rancher"}
)

// Kubelet is the root directory of a machine.
type Kubelet string

// LocalKubelet is this machine.
const LocalKubelet Kubelet = "/"

// Home returns the directory of the machine's kubelet, or "".
func (m Kubelet) Home() string {
	for _, home := range homes {
		if _, err := os.Stat(filepath.Join(string(m), home)); err == nil {
			return filepath.Join(string(m), home)
		}
	}
	return ""
}

// Needs returns how many bytes must stay free on the disk of path, which has total bytes. That is 0
// unless a kubelet watches the disk.
func (m Kubelet) Needs(path string, total int64) int64 {
	var disk syscall.Stat_t
	if m.Home() == "" || syscall.Stat(path, &disk) != nil {
		return 0
	}
	for _, dir := range slices.Concat(homes, images) {
		var watched syscall.Stat_t
		if syscall.Stat(filepath.Join(string(m), dir), &watched) == nil && watched.Dev == disk.Dev {
			return total / 100 * KubeletPercent
		}
	}
	return 0
}
