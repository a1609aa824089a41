package fuse

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// fsType is what mount(8) and df -T show.
const fsType = "fuse.honeyant"

// topmost returns the mount that covers path itself, the last one if several are stacked.
func topmost(path string) (proc.Mount, bool, error) {
	all, err := proc.Mounts()
	if err != nil {
		return proc.Mount{}, false, honeyant.E("fuse.mounts", honeyant.Internal, proc.MountTable, err)
	}
	for _, m := range slices.Backward(all) {
		if m.Point == path {
			return m, true, nil
		}
	}
	return proc.Mount{}, false, nil
}

// canonical returns path as mountinfo would show it. It does not access a mount point at path,
// which may hang.
func canonical(path string) (string, error) {
	at := path
	for range maxLinks {
		abs, err := filepath.Abs(at)
		if err != nil {
			return "", honeyant.E("fuse.canonical", honeyant.Invalid, path, err)
		}
		if abs == "/" {
			return abs, nil
		}
		dir, err := filepath.EvalSymlinks(filepath.Dir(abs))
		if err != nil {
			return "", honeyant.E("fuse.canonical", kindOfOS(err), path, err)
		}
		abs = filepath.Join(dir, filepath.Base(abs))
		if _, mounted, err := topmost(abs); err != nil || mounted {
			return abs, err
		}
		if at, err = os.Readlink(abs); err != nil {
			return abs, nil // not a symlink, or missing, which the caller will find out
		}
		if !filepath.IsAbs(at) {
			at = filepath.Join(dir, at)
		}
	}
	return "", honeyant.E("fuse.canonical", honeyant.Invalid, path, unix.ELOOP)
}

// maxLinks limits the symbolic links that lead to a mount point, as in path_resolution(7).
const maxLinks = 40

// kindOfOS returns the kind of a system error, or Internal if none fits.
func kindOfOS(err error) honeyant.Kind { return cmp.Or(honeyant.KindOfSystem(err), honeyant.Internal) }
