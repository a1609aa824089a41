package fuse

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/mountinfo"
)

// mountsBelow reports whether any mount namespace has something mounted inside the file system with
// this minor device number, or an overlayfs with layers there. An overlayfs keeps its layers' names
// for as long as it is mounted, and returns ESTALE once one has expired. layered means that an
// overlayfs has been seen using the file system.
//
// In doubt the result is true, for example in a PID namespace that hides some processes.
func mountsBelow(minor uint32, layered bool) bool {
	if !mountinfo.SeesAllProcesses() {
		return true
	}
	var covered bool
	var points, layers []string
	err := mountinfo.Walk(func(table []mountinfo.Mount) {
		covered = covered || coversPartOf(table, minor)
		for _, m := range table {
			switch {
			case m.Major == 0 && m.Minor == minor:
				points = append(points, m.Point)
			case m.Type == "overlay":
				layers = append(layers, layersOf(m)...)
			}
		}
	})
	return err != nil || covered || len(layers) > 0 && (layered || anyBelow(layers, points))
}

// coversPartOf reports whether any mount has a mount of this device as its parent.
func coversPartOf(all []mountinfo.Mount, minor uint32) bool {
	ours := map[int]bool{}
	for _, m := range all {
		ours[m.ID] = m.Major == 0 && m.Minor == minor
	}
	return slices.ContainsFunc(all, func(m mountinfo.Mount) bool { return ours[m.Parent] })
}

// layersOf lists the directories of an overlayfs, as given in its mount options.
func layersOf(m mountinfo.Mount) (dirs []string) {
	for option := range strings.SplitSeq(m.Options, ",") {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "lowerdir", "lowerdir+", "datadir+":
			dirs = append(dirs, strings.Split(value, ":")...)
		case "upperdir":
			dirs = append(dirs, value)
		}
	}
	// "::" precedes data-only layers.
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
}

// anyBelow reports whether any of dirs may be at or below one of the mount points. A relative path
// may always be, since its base is unknown.
func anyBelow(dirs, points []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return !filepath.IsAbs(dir) || slices.ContainsFunc(points, func(point string) bool {
			return dir == point || strings.HasPrefix(dir, strings.TrimSuffix(point, "/")+"/")
		})
	})
}

// deviceOf returns the minor device number of the mount at path, without accessing the mount.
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
