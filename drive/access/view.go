package access

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// View is a directory as one visitor may use it, for one request. Its methods are like those of
// os.Root. What the visitor may not see fails with ENOENT, a forbidden change with EACCES. The name
// of a file that it opens is the file's real path.
type View struct {
	*rules
	home    int    // descriptor of dir
	dir     string // the top, or a directory in it
	staging bool
	close   func()
}

// Open returns a view of dir, which is open under the path of the configuration. Close closes
// dir. After an error dir stays open.
func Open(ctx context.Context, dir *os.File, who Visitor) (*View, error) {
	const tries = 8 // a release may come between the open and the check
	for n := 1; ; n++ {
		v, err := openView(ctx, dir, who)
		if n == tries || !errors.Is(err, errMoved) {
			return v, err
		}
		err = reopen(dir)
		if err != nil {
			return nil, err
		}
	}
}

func openView(ctx context.Context, dir *os.File, who Visitor) (*View, error) {
	alias, err := filepath.Abs(dir.Name())
	if err != nil {
		return nil, err
	}
	top, err := os.Readlink(proc.Self.FD(int(dir.Fd())))
	if err != nil {
		return nil, err
	}
	if who.Users != nil {
		ProtectUsers(who.Users)
	}
	s, err := protected.current()
	if err != nil {
		return nil, err
	}
	if s.cover(top) {
		return nil, &fs.PathError{Op: "serve", Path: alias, Err: errSecret}
	}
	mount, err := s.mountFor(alias, top)
	if err != nil {
		return nil, err
	}
	r, err := newRules(ctx, top, alias, who, s)
	if err != nil {
		return nil, err
	}
	r.mount = mount
	r.tenant, err = tenantOf(alias, top, who.pages)
	if err != nil {
		return nil, err
	}
	v := &View{rules: r, home: int(dir.Fd()), dir: top, close: func() { dir.Close() }}
	if err := standInOf(ctx).takeOver(v); err != nil {
		return nil, err
	}
	if err := checkOwnDir(v); err != nil {
		return nil, err
	}
	return v, nil
}

var errSecret = errors.New("this holds Honeyant's keys or users, and is never served")

// Close ends the view. Files stay open.
func (v *View) Close() error {
	if v.close != nil {
		v.close()
		v.close = nil
	}
	return nil
}

// AfterClose adds f to what Close does.
func (v *View) AfterClose(f func()) {
	first := v.close
	v.close = func() {
		first()
		f()
	}
}

// Name returns the real path of the view's directory.
func (v *View) Name() string { return v.dir }

// Sub returns a view of a directory. No symlink leads from there to the rest of the served tree.
func (v *View) Sub(name string) (*View, error) {
	dir, err := v.OpenFile(name, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	return &View{rules: v.rules, home: int(dir.Fd()), dir: dir.Name(), staging: v.staging, close: func() { dir.Close() }}, nil
}

// Staging returns the same view, but it admits the doors' temporary names unless a symlink leads
// there. Give it a client's name only after MayWrite or MayRemove, or if Own is false. Closing
// either closes both.
func (v *View) Staging() *View {
	return &View{rules: v.rules, home: v.home, dir: v.dir, staging: true, close: func() { v.Close() }}
}

// Unlimited returns the same view without the visitor's limits, for the gateway's own work.
func (v *View) Unlimited() *View {
	all := v.Staging()
	all.rules = &rules{top: v.top, alias: v.alias, secrets: v.secrets, tenant: v.tenant}
	return all
}

// reaches reports whether a path may be the end of a walk.
func (v *View) reaches(p string) bool {
	if within(p, v.top) {
		return within(p, v.dir)
	}
	return within(p, v.dir) || v.app != "" && within(p, v.app) || v.Symlinks && within(p, v.mount)
}

// judge is step, and lets those who may write somewhere in a directory use its uploads and trash.
// The doors check each entry there by the name that it stands for.
func (v *View) judge(p string, staged bool) right {
	has := v.step(p, staged)
	if has == foreign && staged && !v.readOnly {
		for _, name := range []string{Uploads, OldTrash} {
			dir, _, ok := strings.Cut(p+"/", "/"+name+"/")
			if ok && slices.ContainsFunc(v.folders, func(f users.Folder) bool { return !f.ReadOnly && within(f.Path, dir) }) {
				return write
			}
		}
	}
	return has
}

// Shows reports whether a list of dir, which the view has opened, may have this name.
func (v *View) Shows(dir *os.File, name string) bool {
	return v.step(join(dir.Name(), strings.TrimSuffix(name, "/")), false) >= pass
}

// MayChange checks a change through a file that the view has opened for reading.
func (v *View) MayChange(f *os.File) error {
	if v.judge(f.Name(), v.staging) < change {
		return &fs.PathError{Op: "change", Path: path.Base(f.Name()), Err: unix.EACCES}
	}
	return nil
}

// MayRemove checks that a name may be made, replaced, renamed and removed. Neither it nor its
// parents need exist. With a slash at its end it checks only changes to the directory's attributes.
func (v *View) MayRemove(name string) error {
	w := &walk{View: &View{rules: v.rules, home: v.home, dir: v.dir}, need: write}
	if strings.HasSuffix(name, "/") {
		w.need = change
	}
	err := w.run("write", name, func(place) error { return nil })
	if !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR) {
		return err
	}
	if has := v.whole(path.Join(w.reached, path.Join(w.todo...))); has < w.need {
		return &fs.PathError{Op: "write", Path: name, Err: w.permissionError(has)}
	}
	return nil
}

// MayWrite is MayRemove, and also checks what a symlink of that name leads to.
func (v *View) MayWrite(name string) error {
	if err := v.MayRemove(name); err != nil {
		return err
	}
	f, err := v.OpenFile(name, unix.O_PATH, 0)
	if err != nil {
		return nil // nothing can be changed through it
	}
	defer f.Close()
	return v.MayChange(f)
}

// Owns reports whether the visitor may write a path that is free of symlinks. It need not exist.
func (v *View) Owns(name string) bool { return v.whole(path.Join(v.dir, name)) == write }

// Writable returns the outermost directories in which the visitor may write.
func (v *View) Writable() (dirs []string) {
	if v.granted(v.dir) >= change {
		return []string{"."}
	}
	for _, f := range v.folders {
		if name, inside := below(f.Path, v.dir); inside && v.granted(f.Path) >= change && v.granted(path.Dir(f.Path)) < change {
			dirs = append(dirs, name)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// MakeFolders makes those of the visitor's own folders that do not exist yet.
func (v *View) MakeFolders() (failures error) {
	for _, f := range v.folders {
		name, inside := below(f.Path, v.dir)
		if !inside || !f.Private || f.ReadOnly {
			continue
		}
		err := v.Unlimited().MkdirAll(name, func(dir *os.File) error {
			if dir.Name() != f.Path {
				return nil
			}
			return dir.Chmod(0o700) // for the users of mounts
		})
		if err == nil {
			err = v.Unlimited().giveQuota(name)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
