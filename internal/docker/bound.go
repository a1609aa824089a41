package docker

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/mountinfo"
	"github.com/honeyant/honeyant/internal/volumes"
)

// boundVolumes returns the volumes of the mount of which any mount namespace has a bind mount.
func boundVolumes(mount string) (map[string]bool, error) {
	device, err := deviceAt(mount)
	if err != nil {
		return nil, err
	}
	bound := map[string]bool{}
	return bound, mountinfo.Walk(func(table []mountinfo.Mount) {
		for _, m := range table {
			if below, ok := strings.CutPrefix(m.Root, "/"+volumes.Dir+"/"); ok && m.Device() == device {
				name, _, _ := strings.Cut(below, "/") // a part of it, or the kernel's "//deleted"
				bound[name] = true
			}
		}
	})
}

// deviceAt returns the device of the topmost mount at path, which may be a symbolic link. It does
// not touch the mount (D4).
func deviceAt(path string) (string, error) {
	all, err := mountinfo.Read()
	if err != nil {
		return "", err
	}
	const mostLinks = 8
	at := path
	for range mostLinks {
		above, err := filepath.EvalSymlinks(filepath.Dir(at))
		if err != nil {
			return "", err
		}
		at = filepath.Join(above, filepath.Base(at))
		for _, m := range slices.Backward(all) {
			if m.Point == at {
				return m.Device(), nil
			}
		}
		if at, err = os.Readlink(at); err != nil {
			break
		}
		if !filepath.IsAbs(at) {
			at = filepath.Join(above, at)
		}
	}
	return "", fmt.Errorf("%s does not show a mount at %s", mountinfo.Path, path)
}
