package doctor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/daemon/docker"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// host is a machine that may run containers. It gets findings only for the engines that it has.
type host struct {
	root   string // of its files
	dir    string // of its node
	cfg    *config.Config
	now    daemonNow
	daemon volumes.Caller
}

func (h *host) check(ctx context.Context) []Finding {
	return slices.Concat(h.checkVolumes(ctx), h.checkEngines(), h.checkKubeletDisks(), h.checkPropagation(), h.checkSELinux())
}

func (h *host) has(paths ...string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { _, err := os.Stat(filepath.Join(h.root, path)); return err == nil })
}

// read returns the contents of all files that match the patterns.
func (h *host) read(patterns ...string) (text string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(filepath.Join(h.root, pattern)) // the patterns are valid
		for _, path := range paths {
			raw, _ := os.ReadFile(path) // it counts as empty
			text += string(raw) + "\n"
		}
	}
	return text
}

// listDeadline bounds the questions for the colony's volumes and the engine's.
const listDeadline = 10 * time.Second

// checkVolumes names the engine's own volumes that hide the colony's.
func (h *host) checkVolumes(ctx context.Context) []Finding {
	if used := docker.UsedVolumes(h.dir); h.now.err != nil && len(used) > 0 {
		return []Finding{{Subject: "docker", Level: Note, Mend: "start the daemon before Docker",
			Text: fmt.Sprintf("without the daemon, Docker waits 15 s at its start for each volume of the colony that it knows (%d), and may make empty local ones in their place", len(used))}}
	}
	if h.now.err != nil || !h.has("run/docker.pid") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listDeadline)
	defer cancel()
	var local []string
	all, err := volumes.New("", h.daemon).List(ctx)
	if len(all) > 0 {
		local, err = docker.LocalVolumes(ctx, filepath.Join(h.root, "run"))
	}
	if err != nil {
		return []Finding{{Subject: "docker", Level: Note, Text: "cannot tell whether local volumes hide the colony's: " + honeyant.Plain(err)}}
	}
	slices.Sort(local)
	var hidden []string
	for _, v := range all {
		if _, found := slices.BinarySearch(local, v.Name); found {
			hidden = append(hidden, v.Name)
		}
	}
	if len(hidden) == 0 {
		return nil
	}
	return []Finding{{Subject: "docker", Level: Note, Text: "local volumes hide the colony's of the same name, and have no copies: " + strings.Join(hidden, ", "),
		Mend: "save their files, remove their containers, then: docker volume rm NAME   (once: a second time removes the colony's)"}}
}

var (
	podmanPlugin  = lazyregexp.New(`(?m)^[^#\n]*honeyant\.sock`)
	podmanTimeout = lazyregexp.New(`(?m)^\s*volume_plugin_timeout\s*=`)
)

// checkEngines notices engines that need a step of their own.
func (h *host) checkEngines() (all []Finding) {
	snap, podman := h.has("snap/docker/current", "var/lib/snapd/snap/docker/current"), h.has("usr/bin/podman", "usr/local/bin/podman")
	if snap {
		all = append(all, Finding{Subject: "docker", Level: Note, Text: "Docker is a snap, which cannot use paths such as /srv, and does not wait for the colony at boot",
			Mend: "install Docker from your distribution's packages, or from Docker's"})
	}
	switch conf := h.read("etc/containers/containers.conf", "etc/containers/containers*.conf.d/*.conf"); {
	case podman && !podmanPlugin.MatchString(conf):
		all = append(all, Finding{Subject: "podman", Level: Note, Text: "Podman does not know the volume driver",
			Mend: `to use it, set honeyant = "/run/docker/plugins/honeyant.sock" under [engine.volume_plugins] in /etc/containers/containers.conf`})
	case podman && !podmanTimeout.MatchString(conf):
		all = append(all, Finding{Subject: "podman", Level: Note, Text: "Podman gives the volume driver 5 s, but a volume may take longer to move here",
			Mend: "set volume_plugin_timeout = 120 under [engine] in /etc/containers/containers.conf"})
	}
	engine := snap || podman || h.has("var/lib/docker") || diskspace.Kubelet(h.root).Home() != ""
	if engine && h.selinuxEnforces() {
		all = append(all, Finding{Subject: "selinux", Level: Note, Text: "SELinux is enforcing, and may keep containers from the colony; Honeyant was not tried with it",
			Mend: "ausearch -m avc   shows what it has refused"})
	}
	return all
}

// checkKubeletDisks says how near the node's disks are to the eviction of pods.
func (h *host) checkKubeletDisks() (all []Finding) {
	paths := []string{existingParent(h.dir)}
	for _, s := range h.cfg.Stores {
		paths = append(paths, s.Path)
	}
	seen := map[syscall.Fsid]bool{}
	for _, path := range paths {
		var st syscall.Statfs_t
		if syscall.Statfs(path, &st) != nil || seen[st.Fsid] {
			continue
		}
		seen[st.Fsid] = true
		total, free := int64(st.Blocks)*st.Bsize, int64(st.Bavail)*st.Bsize
		needs := diskspace.Kubelet(h.root).Needs(path, total)
		if needs == 0 {
			continue
		}
		kept := needs + h.cfg.MetadataReserveOf(total)
		f := Finding{Subject: "kubelet", Level: Good, Text: fmt.Sprintf("it evicts pods when the disk of %s has less than %d %% free, so stores leave %d %%; %d %% is free",
			path, diskspace.KubeletPercent, (kept*100+total/2)/total, free*100/total)}
		if free < kept {
			f.Level, f.Mend = Note, "stores there take nothing more: delete other files on that disk, or enlarge it"
		}
		all = append(all, f)
	}
	return all
}

// checkPropagation looks at the mount above the colony's, which passes it on to the CSI driver.
func (h *host) checkPropagation() []Finding {
	above := "/srv"
	if mounts := h.now.status.Mounts; len(mounts) == 1 {
		above = filepath.Dir(mounts[0].Path)
	}
	table, _ := proc.Process(filepath.Join(h.root, string(proc.Self))).Mounts() // then nothing is known
	top := proc.MountAt(table, above)
	if diskspace.Kubelet(h.root).Home() == "" || top.Point == "" || top.Shared {
		return nil
	}
	return []Finding{{Subject: "kubelet", Level: Note, Text: above + " is not on a shared mount, which the CSI driver's pod needs",
		Mend: "mount --make-rshared /   now, and at each boot before the kubelet starts"}}
}
