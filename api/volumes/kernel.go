package volumes

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Kernel is what the kernel shows of the volumes on a daemon's mounts. Nothing here touches those
// mounts, so the daemon may call it.
type Kernel struct {
	// Bound has the volumes of which any mount namespace has a bind mount, or of a part of them.
	Bound  map[string]Use
	mounts map[int]proc.Mount // all that show a part of the colony, by ID
}

// AskKernel looks at the mounts that devices names by their minor numbers. After an error the
// result is incomplete.
func AskKernel(ctx context.Context, devices func(context.Context) ([]uint32, error)) (Kernel, error) {
	k := Kernel{map[string]Use{}, map[int]proc.Mount{}}
	minors, err := devices(ctx)
	if len(minors) == 0 {
		return k, err
	}
	found, err := proc.MountsOf(minors...)
	for _, m := range found.Mounts {
		k.mounts[m.ID] = m
		if name := volumeOf(m.PathOf(m.Point)); name != "" {
			k.Bound[name] = k.Bound[name].Or(UseBy(fmt.Sprintf("a mount at %q", m.Point), !m.ReadOnly))
		}
	}
	return k, err
}

// Opened returns the use of a volume by the descriptors of processes.
func (k Kernel) Opened(name string) (use Use, _ error) {
	if len(k.mounts) == 0 {
		return use, nil
	}
	pids, err := proc.All()
	for _, pid := range pids {
		for fd, path := range proc.Of(pid).Files() {
			if !strings.Contains(path, "/"+name) {
				continue
			}
			mount, writes, err := proc.Of(pid).MountOf(fd) // it may have been closed
			if m, ours := k.mounts[mount]; err == nil && ours && volumeOf(m.PathOf(path)) == name {
				use = use.Or(UseBy(fmt.Sprint("process ", pid), writes))
			}
		}
	}
	return use, err
}

// volumeOf returns the name of the volume in which a path of the colony lies, or "".
func volumeOf(path string) (name string) {
	if below, ok := strings.CutPrefix(path, "/"+Dir+"/"); ok {
		name, _, _ = strings.Cut(below, "/")
	}
	return name
}
