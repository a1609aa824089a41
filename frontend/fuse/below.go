package fuse

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/mountinfo"
)

// The namespace in which all processes are seen; its number is fixed (linux/proc_ns.h).
const initialPIDNamespace = "pid:[4026531836]"

// mountsBelow reports whether, in the mount namespace of any process, something is mounted on a
// directory or file of the file system with this device number, or an overlayfs has layers there:
// it knows them by name for as long as it is mounted, and answers ESTALE from when one has expired.
// layered says that an overlayfs has been seen to use the file system. What cannot be found out
// counts as yes: another PID namespace than the machine's does not show all processes.
func mountsBelow(minor uint32, layered bool) bool {
	if ns, err := os.Readlink("/proc/self/ns/pid"); err != nil || ns != initialPIDNamespace {
		return true
	}
	seen := map[string]bool{}
	all, err := processes()
	if err != nil {
		return true
	}
	var points, layers []string
	for _, pid := range all {
		ns, err := os.Readlink("/proc/" + pid + "/ns/mnt")
		if err != nil || seen[ns] {
			continue // it has ended
		}
		raw, err := os.ReadFile("/proc/" + pid + "/mountinfo")
		if err != nil || len(raw) == 0 {
			continue // likewise; another process of the namespace will tell
		}
		seen[ns] = true
		table := mountinfo.Parse(string(raw))
		if coversPartOf(table, minor) {
			return true
		}
		for _, m := range table {
			switch {
			case m.Major == 0 && m.Minor == minor:
				points = append(points, m.Point)
			case m.Type == "overlay":
				layers = append(layers, layersOf(m)...)
			}
		}
	}
	return len(seen) == 0 || len(layers) > 0 && (layered || anyBelow(layers, points))
}

// processes lists the numbers of all processes. Nothing below their directories is read: that is
// most of what filepath.Glob costs here.
func processes() ([]string, error) {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil, err
	}
	defer proc.Close()
	all, err := proc.Readdirnames(-1)
	return slices.DeleteFunc(all, func(name string) bool { return name[0] < '0' || name[0] > '9' }), err
}

// coversPartOf reports whether one of the mounts lies on one of the device.
func coversPartOf(all []mountinfo.Mount, minor uint32) bool {
	ours := map[int]bool{}
	for _, m := range all {
		ours[m.ID] = m.Major == 0 && m.Minor == minor
	}
	return slices.ContainsFunc(all, func(m mountinfo.Mount) bool { return ours[m.Parent] })
}

// layersOf lists the directories that an overlayfs is made of, as they were given to it.
func layersOf(m mountinfo.Mount) (dirs []string) {
	for option := range strings.SplitSeq(m.Options, ",") {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "lowerdir", "lowerdir+", "datadir+":
			dirs = append(dirs, strings.Split(value, ":")...)
		case "upperdir":
			dirs = append(dirs, value)
		}
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" }) // "::" is before layers with data alone
}

// anyBelow reports whether one of the directories is at or below one of the points, or may be:
// nobody knows where one began that is relative.
func anyBelow(dirs, points []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return !filepath.IsAbs(dir) || slices.ContainsFunc(points, func(point string) bool {
			return dir == point || strings.HasPrefix(dir, strings.TrimSuffix(point, "/")+"/")
		})
	})
}

// deviceOf returns the minor device number of what is mounted at path, which is not touched for it.
func deviceOf(path string) (uint32, error) {
	e, ok, err := topmost(path)
	switch {
	case err != nil:
		return 0, err
	case !ok || !ours(e):
		return 0, fmt.Errorf("mounted, but /proc/self/mountinfo does not show it at %s", strconv.Quote(path))
	}
	return e.Minor, nil
}
