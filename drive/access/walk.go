package access

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/fsutil"
)

// maxJumps bounds the symlinks and runs of ".." in one path, as the kernel bounds symlinks.
const maxJumps = 40

// place is a name in an open directory.
type place struct {
	dir   int
	name  string // "." for the directory itself
	path  string
	right right
}

// walk resolves one path. It never lets the kernel follow a symlink, so a link that is swapped in
// meanwhile is judged like any other.
type walk struct {
	*View
	need   right
	follow bool               // a symlink at the end, if the call fails with ELOOP or ENOTDIR
	create func(place) error  // makes a missing directory on the way; may be nil
	spell  func(place) string // chooses each of the caller's names; may be nil

	fd      int // the directory reached
	reached string
	todo    []string
	literal int // how many at the end of todo come from the caller and not from a symlink
	jumps   int
}

// at calls do for the end of a path, if the visitor has the right there.
func (v *View) at(op, name string, need right, follow bool, do func(place) error) error {
	return (&walk{View: v, need: need, follow: follow}).run(op, name, do)
}

func split(name string) []string {
	parts := slices.DeleteFunc(strings.Split(name, "/"), func(part string) bool { return part == "" || part == "." })
	if len(parts) == 0 || strings.HasSuffix(name, "/") {
		return append(parts, ".")
	}
	return parts
}

func (w *walk) run(op, name string, do func(place) error) (err error) {
	w.fd, w.reached, w.todo = w.home, w.dir, split(name)
	w.literal = len(w.todo)
	defer func() { w.enter(w.home, w.reached) }()
	for len(w.todo) > 0 && err == nil {
		err = w.next(do)
	}
	if _, named := errors.AsType[*fs.PathError](err); err == nil || named {
		return err
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}

func (w *walk) enter(fd int, p string) {
	if w.fd != w.home {
		unix.Close(w.fd)
	}
	w.fd, w.reached = fd, p
}

// next takes one name off todo. After an error it is still there.
func (w *walk) next(do func(place) error) error {
	name, last, literal := w.todo[0], len(w.todo) == 1, len(w.todo) <= w.literal
	if name == ".." {
		return w.up()
	}
	if w.spell != nil && literal && name != "." {
		name = w.spell(place{dir: w.fd, name: name})
	}
	p := place{dir: w.fd, name: name, path: join(w.reached, name)}
	p.right = w.judge(p.path, w.staging && literal || name == ".")
	var err error
	switch {
	case last && !w.reaches(p.path):
		return ErrLeadsOut
	case last && p.right >= w.need:
		err = fsutil.RetryEINTR(func() error { return do(p) })
	case last, p.right < pass:
		err = w.permissionError(p.right)
	case name != ".":
		err = w.descend(p, literal)
	}
	if (err == unix.ELOOP || err == unix.ENOTDIR) && (w.follow || !last) {
		if target, linkErr := readlink(p); linkErr == nil {
			w.pop()
			return w.jump(target)
		}
	}
	if err != nil && !w.reaches(p.path) {
		return ErrLeadsOut // and tells nothing of what is out there
	}
	if err == nil {
		w.pop()
	}
	return err
}

func (w *walk) pop() {
	w.todo = w.todo[1:]
	w.literal = min(w.literal, len(w.todo))
}

// permissionError does not depend on whether the name exists.
func (w *walk) permissionError(has right) error {
	if has == hidden || has == foreign && w.need <= read && w.create == nil {
		return unix.ENOENT
	}
	return unix.EACCES
}

func (w *walk) descend(p place, literal bool) error {
	fd, err := openat(w.redirect(p), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err == unix.ENOENT && w.create != nil && literal {
		if p.right < write || !w.reaches(p.path) {
			return unix.EACCES
		}
		if err = w.create(p); err == nil {
			fd, err = openat(p, unix.O_PATH|unix.O_DIRECTORY, 0)
		}
	}
	if err != nil {
		return err
	}
	if err := admitDir(w.View, fd, p.path); err != nil {
		unix.Close(fd)
		return err
	}
	w.enter(fd, p.path)
	return nil
}

// up walks to the parent from the start: the kernel's ".." leads elsewhere after a rename.
func (w *walk) up() error {
	to := w.reached
	for len(w.todo) > 0 && w.todo[0] == ".." {
		to = path.Dir(to)
		w.pop()
	}
	return w.jump(to)
}

// jump puts a path before the rest.
func (w *walk) jump(target string) error {
	if w.jumps++; w.jumps > maxJumps {
		return unix.ELOOP
	}
	if rest, inside := below(w.unalias(target), w.dir); inside && path.IsAbs(target) {
		target = rest
		w.enter(w.home, w.dir)
	} else if path.IsAbs(target) {
		fd, err := openat(place{dir: unix.AT_FDCWD, name: "/"}, unix.O_PATH, 0)
		if err != nil {
			return err
		}
		w.enter(fd, "/")
	}
	w.todo = append(split(target), w.todo...)
	return nil
}

func openat(p place, flags int, perm fs.FileMode) (fd int, err error) {
	err = fsutil.RetryEINTR(func() error {
		fd, err = unix.Openat(p.dir, p.name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, uint32(perm.Perm()))
		return err
	})
	return fd, err
}

func readlink(p place) (target string, err error) {
	buf := make([]byte, unix.PathMax)
	err = fsutil.RetryEINTR(func() error {
		n, err := unix.Readlinkat(p.dir, p.name, buf)
		target = string(buf[:max(n, 0)])
		return err
	})
	return target, err
}
