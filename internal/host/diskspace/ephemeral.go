// This file finds the paths that vanish with the container, so that no command reports a
// file as stored there.

package diskspace

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// RefuseEphemeral fails if the program runs in the project's image and path lies on no volume. The
// path need not exist.
func RefuseEphemeral(path string) error {
	if os.Getenv("HONEYANT_IMAGE") == "" {
		return nil
	}
	table, err := proc.Mounts()
	if err != nil {
		return fmt.Errorf("cannot tell whether %s outlives the container: %w", path, err)
	}
	return refuse(table, path)
}

func refuse(table []proc.Mount, path string) error {
	resolved, err := resolve(path)
	if err != nil {
		return err
	}
	if lasts(proc.MountAt(table, resolved)) {
		return nil
	}
	return fmt.Errorf("%s is inside the container, and would vanish with it. Name a path on a volume, such as one in the host's /srv, or add a volume for it", path)
}

// maxLinks is Linux's limit for one path.
const maxLinks = 40

// resolve returns where a file made at path would lie. It also follows symlinks whose target is
// still to be made, and takes ".." after a symlink as the kernel does.
func resolve(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path
	}
	done := "/"
	for rest, links := path, 0; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		next := filepath.Join(done, name)
		target, err := os.Readlink(next)
		if err != nil { // no symlink, or the write will fail too
			done = next
			continue
		}
		links++
		if links > maxLinks {
			return "", fmt.Errorf("%s: too many levels of symlinks", path)
		}
		if filepath.IsAbs(target) {
			done = "/"
		}
		rest = target + "/" + rest
	}
	return done, nil
}

// lasts is false for the container's root, a tmpfs of its own such as /dev/shm, and a pod's
// emptyDir.
func lasts(m proc.Mount) bool {
	ownMemory := m.Type == "tmpfs" && m.Root == "/" && !m.Shared
	return len(m.Point) > len("/") && !ownMemory && !strings.Contains(m.Root, "/kubernetes.io~empty-dir/")
}
