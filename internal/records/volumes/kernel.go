package volumes

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/mountinfo"
)

// Kernel is what the kernel shows of the volumes on a daemon's mounts. Nothing here touches those
// mounts, so the daemon may call it.
type Kernel struct {
	// Bound has the volumes of which any mount namespace has a bind mount, or of a part of them.
	Bound  map[string]Use
	mounts map[int]mountinfo.Mount // all that show a part of the colony, by ID
}

// AskKernel looks at the mounts that devices names by their minor numbers. After an error the
// result is incomplete.
func AskKernel(ctx context.Context, devices func(context.Context) ([]uint32, error)) (Kernel, error) {
	k := Kernel{map[string]Use{}, map[int]mountinfo.Mount{}}
	minors, err := devices(ctx)
	if len(minors) == 0 {
		return k, err
	}
	return k, mountinfo.Walk(func(table []mountinfo.Mount) {
		for _, m := range table {
			if m.Major != 0 || !slices.Contains(minors, m.Minor) {
				continue
			}
			m.Root = RootOf(m)
			k.mounts[m.ID] = m
			if name := volumeOf(m.Root); name != "" {
				k.Bound[name] = k.Bound[name].Or(UseBy(fmt.Sprintf("a mount at %q", m.Point), !m.ReadOnly))
			}
		}
	})
}

// RootOf returns the path in the colony that a mount shows. The kernel calls it deleted also while
// it looks the name up again (Linux 6.16 on), so that says nothing.
func RootOf(m mountinfo.Mount) string { return strings.TrimSuffix(m.Root, "//deleted") }

// Opened returns the use of a volume by the descriptors of processes.
func (k Kernel) Opened(name string) (use Use, _ error) {
	if len(k.mounts) == 0 {
		return use, nil
	}
	files, err := mountinfo.Opened("/" + name)
	for _, f := range files {
		if m, ours := k.mounts[f.Mount]; ours && volumeOf(path.Join(m.Root, strings.TrimPrefix(f.Path, m.Point))) == name {
			use = use.Or(UseBy("process "+f.PID, f.Writes))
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
