// This file checks the symlinks on the way to a site's directory, which a hacked page or an SFTP
// user could redirect. Each must lead to something that its maker could have published anyway.

package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
)

var (
	errMoved = errors.New("the site's directory is just being replaced")
	// ErrNotOwn refuses a site whose directory leads to the files of others.
	ErrNotOwn = errors.New("it is not served")
)

// link is a symlink on the way to a site's directory.
type link struct {
	path   string
	maker  uint32
	shared bool // anybody may make one there
}

// route is the way to a site's directory.
type route struct {
	links []link
	end   string
	owner uint32 // of end
}

// trace follows a path in the mount as the kernel does.
func (s *claimScan) trace(dir string) (route, error) {
	rest, _ := below(dir, s.mount)
	r := route{end: s.mount}
	for todo := split(rest); len(todo) > 0; {
		at := path.Join(r.end, todo[0])
		todo = todo[1:]
		info, err := os.Lstat(at)
		if err != nil {
			return r, err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			r.end, r.owner = at, statOf(info).Uid
			continue
		}
		l, target, err := readLink(at)
		if err != nil {
			return r, err
		}
		if len(r.links) == maxJumps {
			return r, unix.ELOOP
		}
		r.links = append(r.links, l)
		if path.IsAbs(target) {
			r.end = "/"
		}
		todo = append(split(target), todo...)
	}
	r.links = slices.DeleteFunc(r.links, func(l link) bool { return l.maker == 0 && !within(l.path, s.mount) }) // such as /srv
	return r, nil
}

// readLink takes maker and target from one descriptor, since the name can change between two calls.
func readLink(at string) (l link, target string, err error) {
	f, err := os.OpenFile(at, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return l, "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return l, "", err
	}
	parent, err := os.Lstat(path.Dir(at))
	if err != nil {
		return l, "", err
	}
	target, err = readlink(place{dir: int(f.Fd())})
	return link{path: at, maker: statOf(info).Uid, shared: parent.Mode()&0o002 != 0 && parent.Mode()&fs.ModeSticky != 0}, target, err
}

// strays reports whether a symlink leads out of the directory that its maker can change.
func (s *claimScan) strays(l link, end string) bool {
	return l.shared && l.maker != 0 || !within(s.live(end), s.live(path.Dir(l.path)))
}

func notOwn(from, to, why string) error {
	return fmt.Errorf("%s leads to %s, %s, so %w", from, to, why, ErrNotOwn)
}

// checkLinks judges the symlinks by who has made them. In a drive, their owner does not tell that.
func (s *claimScan) checkLinks(r route) error {
	for _, l := range r.links {
		if !s.strays(l, r.end) {
			continue
		}
		if l.maker != 0 && l.maker != r.owner {
			return notOwn(l.path, r.end, "which has another owner than that symlink")
		}
		for dir := path.Dir(l.path); len(dir) > 1; dir = path.Dir(dir) {
			if slices.ContainsFunc(s.at[dir], func(p plot) bool { return p.Use.HasLogins() }) {
				return notOwn(l.path, r.end, "out of its folder in a drive")
			}
		}
	}
	return nil
}

// checkTop judges the real path of the site's directory. Only a new target costs system calls.
func (t *tenant) checkTop(top string) error {
	if top == t.site.Dir {
		return nil
	}
	if last, _ := t.admitted.Load(t.site); last == top {
		return nil
	}
	r, err := t.trace(t.site.Dir)
	if err != nil || r.end != top || len(r.links) == 0 {
		return errors.Join(errMoved, err)
	}
	if err := t.checkRoute(r); err != nil {
		return err
	}
	t.admitted.Store(t.site, top)
	return nil
}

func (t *tenant) checkRoute(r route) error {
	start := path.Dir(r.links[0].path)
	service, _, inData := strings.Cut(t.top+"/", "/"+serviceData+"/")
	if rest, _ := below(r.end, t.mount); Own(rest) || inData && !within(start, join(service, serviceData)) {
		return notOwn(t.site.Dir, r.end, "which Honeyant keeps for others")
	}
	if err := t.checkLinks(r); err != nil && !t.site.Others {
		return err
	}
	strays := slices.ContainsFunc(r.links, func(l link) bool { return t.strays(l, r.end) })
	var refusals []string
	for _, other := range t.plots {
		switch {
		case t.site.Others && other.Use != spec.ForDatabase:
		case within(t.site.Dir, other.Dir), within(other.Dir, t.site.Dir), within(start, other.home): // it was added there
		case within(t.top, other.home) && !t.mayEnter(other, strays):
			refusals = append(refusals, "which belongs to "+other.Use.String())
		case within(other.home, t.top) && other.home != t.top && (strays || t.site.Use.HasLogins() && !other.Use.HasLogins()):
			refusals = append(refusals, "which holds "+other.Use.String())
		}
	}
	if len(refusals) > 0 {
		return notOwn(t.site.Dir, r.end, slices.Min(refusals))
	}
	return nil
}

// mayEnter admits a second name for a site, and a release that was uploaded or generated.
func (t *tenant) mayEnter(other plot, strays bool) bool {
	door := t.site.Use.HasLogins()
	switch {
	case other.Use == spec.ForPHP && !within(t.top, other.real) && !within(other.real, t.top):
		return true // its home is a guess: one user may own the releases of several sites
	case other.Use == spec.ForDatabase, strays && other.Use != spec.ForJob:
		return false
	case other.Use == spec.ForPHP:
		return !door
	case other.Use.HasLogins() && t.site.Use != spec.ForPages: // PHP would run what users upload
		return door
	case other.Use == spec.ForJob:
		return t.top != other.real
	}
	return t.top != other.real && isOpen(other.real, t.top)
}

// isOpen reports whether every local user can enter each directory from outer down to inner.
func isOpen(outer, inner string) bool {
	for dir := inner; within(dir, outer); dir = path.Dir(dir) {
		info, err := os.Lstat(dir)
		if err != nil || info.Mode()&0o001 == 0 {
			return false
		}
	}
	return true
}

// reopen lets a descriptor stand for the directory that has its name now.
func reopen(dir *os.File) error {
	now, err := os.OpenFile(dir.Name(), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer now.Close()
	return unix.Dup3(int(now.Fd()), int(dir.Fd()), unix.O_CLOEXEC)
}
