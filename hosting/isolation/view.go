// This file shows an application in copies its release read-only, with the data directories of the
// colony inside. A write that the other copies would not see fails at once.

package isolation

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// scratchDirs stay writable. Nobody expects their files to outlast a machine.
var scratchDirs = []string{"/tmp", "/var/tmp", "/var/log", "/var/cache", "/run", "/dev"}

// View is what the processes of such an application find in its directory.
type View struct {
	Dir   string   // in the colony, on this machine's mount
	Files string   // the release on the local disk, or Dir
	Data  []string // directories below Dir
	UID   uint32   // gets those that are missing
}

// ViewOf returns the view of an application whose release is in files.
func ViewOf(app *spec.App, mount, files string) View {
	data := app.Roles.DataPaths()
	isInner := func(name string) bool { return data.Covers(path.Dir(name)) }
	return View{Dir: mount + spec.AppDir(app.Name), Files: files, Data: slices.DeleteFunc(data.Sorted(), isInner), UID: app.UID}
}

// Enter gives the view to the calling thread, which must be root's and locked, and changes to Dir.
// It follows Sandbox.Enter.
func (v View) Enter() error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("cannot make its release read-only: %w", os.NewSyscallError("unshare", err))
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return os.NewSyscallError("mount", err)
	}
	var shared []*os.File
	for _, name := range v.Data {
		dir, err := v.openData(name)
		if err != nil {
			return fmt.Errorf("cannot share the data directory %s: %w", name, err)
		}
		defer dir.Close()
		shared = append(shared, dir)
	}
	if err := errors.Join(bindBelow(v.Files, v.Dir, "."), makeReadOnly(v.Dir)); err != nil {
		return err
	}
	for i, name := range v.Data {
		if err := bindBelow(proc.Self.FD(int(shared[i].Fd())), v.Dir, name); err != nil {
			return err
		}
	}
	return errors.Join(closeLocalDisks(v.Dir), os.Chdir(v.Dir))
}

// Holds reports whether a process still has the view. It loses a directory that was replaced.
func (v View) Holds(pid int) bool {
	isSame := func(outside, name string) bool {
		wanted, unread := os.Stat(outside)
		seen, err := os.Stat(filepath.Join(proc.Of(pid).Root(), v.Dir, name))
		return !errors.Is(unread, os.ErrNotExist) && (unread != nil || err != nil || os.SameFile(wanted, seen))
	}
	return isSame(v.Files, ".") && !slices.ContainsFunc(v.Data, func(name string) bool { return !isSame(filepath.Join(v.Dir, name), name) })
}

// openData also makes the directory on which it is mounted.
func (v View) openData(name string) (*os.File, error) {
	point, err := openBelow(v.Files, name, &v.UID)
	if err != nil {
		return nil, err
	}
	_ = point.Close() // it was only opened
	return openBelow(v.Dir, name, &v.UID)
}

// openBelow follows no link below top. With an owner, it makes the missing directories.
func openBelow(top, name string, owner *uint32) (*os.File, error) {
	at, err := os.OpenFile(top, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	for part := range strings.SplitSeq(name, "/") {
		if err != nil {
			break
		}
		parent := at
		at, err = openChild(parent, part, owner)
		_ = parent.Close() // it was only opened
	}
	return at, err
}

func openChild(parent *os.File, name string, owner *uint32) (*os.File, error) {
	inside := proc.Self.FD(int(parent.Fd())) + "/" + name
	dir, err := os.OpenFile(inside, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	switch {
	case errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ELOOP):
		return nil, fmt.Errorf("%s is a file or a symbolic link", name)
	case owner == nil || !errors.Is(err, os.ErrNotExist):
		return dir, err
	}
	if err := os.Mkdir(inside, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	dir, err = openChild(parent, name, nil)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(dir.Chown(int(*owner), int(*owner)), dir.Sync()); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

func bindBelow(from, top, name string) error {
	to, err := openBelow(top, name, nil)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := unix.Mount(from, proc.Self.FD(int(to.Fd())), "", unix.MS_BIND, ""); err != nil {
		return &os.PathError{Op: "mount", Path: filepath.Join(top, name), Err: err}
	}
	return nil
}

// makeReadOnly repeats the mount's other restrictions, which a remount would drop.
func makeReadOnly(point string) error {
	var s unix.Statfs_t
	err := unix.Statfs(point, &s)
	if err == nil {
		kept := uintptr(s.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC) // ST_ has the same bits
		err = unix.Mount("", point, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|kept, "")
	}
	if err != nil {
		return &os.PathError{Op: "make read-only", Path: point, Err: err}
	}
	return nil
}

// closeLocalDisks keeps a copy from storing data that would be lost with its machine. It
// leaves the mounts of the view as they are.
func closeLocalDisks(view string) error {
	for _, dir := range scratchDirs { // as a mount of its own, each stays writable
		if err := unix.Mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""); err != nil && err != unix.ENOENT {
			return &os.PathError{Op: "mount", Path: dir, Err: err}
		}
	}
	all, err := proc.ThisThread.Mounts()
	isLocal := map[string]bool{}
	for _, m := range all { // the last one at a path covers the others
		isLocal[m.Point] = m.IsLocal() && !m.ReadOnly && !spec.KeyWithin(m.Point, scratchDirs...) && !spec.KeyWithin(m.Point, view)
	}
	for point, local := range isLocal {
		if !local {
			continue
		}
		if failed := makeReadOnly(point); point == "/" { // others may be covered, or gone by now
			err = errors.Join(err, failed)
		}
	}
	return err
}
