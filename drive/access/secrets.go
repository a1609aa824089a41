package access

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// ColonyType is the type of a colony's mount.
const ColonyType = "fuse.honeyant"

// protected is what no door of this process serves, whichever site it belongs to. Nothing leaves
// it: a key stays a key after a reload.
var protected secretSet

type secretSet struct {
	usersFiles sync.Map // their paths

	mu       sync.Mutex
	local    []string // paths on this machine
	inVolume []string
	watching bool
	mounts   int      // descriptor of the mount table
	now      *secrets // nil after a change
}

// Protect keeps files or directories of this machine from all doors. They need not exist yet.
func Protect(paths ...string) {
	for _, p := range paths {
		if p, err := filepath.Abs(p); err == nil {
			protected.add(&protected.local, p, join(RealPath(path.Dir(p)), path.Base(p)), RealPath(p))
		}
	}
}

// ProtectUsers keeps a users file from all doors, and the files of a command that changes it.
func ProtectUsers(f *users.File) {
	if _, known := protected.usersFiles.Load(f.Path()); !known {
		Protect(f.Path(), RealPath(f.Path())+".new", RealPath(f.Path())+fsutil.LockSuffix)
		protected.usersFiles.Store(f.Path(), true)
	}
}

// ProtectInVolume is Protect for paths within the colony, wherever that is mounted.
func ProtectInVolume(paths ...string) {
	for _, p := range paths {
		protected.add(&protected.inVolume, path.Join("/", p))
	}
}

// RealPath resolves the symlinks in as much of an absolute path as exists.
func RealPath(p string) string {
	if resolved, err := filepath.EvalSymlinks(p); err == nil {
		return resolved
	}
	if path.Dir(p) == p {
		return p
	}
	return join(RealPath(path.Dir(p)), path.Base(p))
}

func (g *secretSet) add(list *[]string, paths ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range paths {
		if !slices.Contains(*list, p) {
			*list, g.now = append(*list, p), nil
		}
	}
}

// current returns the secrets as they are mounted now. It touches no file system, so one that
// hangs holds up nobody.
func (g *secretSet) current() (*secrets, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.watching {
		var err error
		if g.mounts, err = unix.Open(proc.MountTable, unix.O_RDONLY|unix.O_CLOEXEC, 0); err != nil {
			return nil, fmt.Errorf("%s: %w", proc.MountTable, err)
		}
		g.watching = true
	}
	// proc_pid_mounts(5): a mount or unmount is a priority event.
	if n, err := unix.Poll([]unix.PollFd{{Fd: int32(g.mounts), Events: unix.POLLPRI}}, 0); n != 0 || err != nil {
		g.now = nil
	}
	if g.now == nil {
		mounts, err := proc.Mounts()
		if err != nil {
			return nil, err
		}
		g.now = newSecrets(g.local, g.inVolume, mounts)
	}
	return g.now, nil
}

// ColonyOf returns the mount point of the colony that has a real path, or "".
func ColonyOf(p string) (mount string, _ error) {
	s, err := protected.current()
	if err != nil {
		return "", err
	}
	for point := range s.colonies {
		if within(p, point) && len(point) > len(mount) {
			mount = point
		}
	}
	return mount, nil
}

// secrets are all paths that lead to what is protected. It never changes.
type secrets struct {
	paths    map[string]bool
	pinned   map[string]bool   // their parents: renaming one would uncover a secret
	colonies map[string]string // by mount point: the directory of the volume that is there
	inVolume []string
}

func newSecrets(local, inVolume []string, mounts []proc.Mount) *secrets {
	s := &secrets{paths: map[string]bool{}, pinned: map[string]bool{}, colonies: map[string]string{}, inVolume: slices.Clone(inVolume)}
	for _, p := range local {
		s.hide(p)
		on := mountOf(p, mounts)
		rest, _ := below(p, on.Point)
		if on.Type == ColonyType {
			s.inVolume = append(s.inVolume, join(on.Root, rest))
			continue
		}
		for _, m := range mounts {
			if m.Major == on.Major && m.Minor == on.Minor {
				s.hideIn(m, join(on.Root, rest))
			}
		}
	}
	for _, m := range append(mounts, proc.Mount{Root: "/", Point: volumePoint, Type: ColonyType}) {
		if m.Type == ColonyType {
			s.colonies[m.Point] = m.Root
			s.pin(m.Point)
			for _, p := range s.inVolume {
				s.hideIn(m, p)
			}
		}
	}
	return s
}

func mountOf(p string, mounts []proc.Mount) (on proc.Mount) {
	for _, m := range mounts {
		if within(p, m.Point) && len(m.Point) >= len(on.Point) {
			on = m
		}
	}
	return on
}

// hideIn hides what a mount shows of a path in its file system.
func (s *secrets) hideIn(m proc.Mount, p string) {
	if rest, ok := below(p, m.Root); ok {
		s.hide(join(m.Point, rest))
	} else if within(m.Root, p) {
		s.hide(m.Point)
	}
}

func (s *secrets) hide(p string) {
	s.paths[p] = true
	s.pin(p)
}

func (s *secrets) pin(p string) {
	for ; len(p) > 1; p = path.Dir(p) {
		s.pinned[p] = true
	}
}

// hides reports whether p is a secret, or its copy in a snapshot of any directory above it.
func (s *secrets) hides(p string) bool {
	if s.isAppsOwn(p) {
		return true
	}
	_, rest, _ := strings.Cut(p, "/"+honeyant.SnapshotDir+"/")
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		return s.paths[p] || slices.ContainsFunc(s.inVolume, func(secret string) bool { return strings.HasSuffix(secret, rest[i:]) })
	}
	return s.paths[p]
}

// unmount rewrites a path in a colony's mount to one below volumePoint.
func (s *secrets) unmount(p string) string {
	for point, root := range s.colonies {
		if rest, ok := below(p, point); ok {
			return path.Join(volumePoint, root, rest)
		}
	}
	return p
}

// cover reports whether p is a secret or lies in one.
func (s *secrets) cover(p string) bool {
	for ; len(p) > 1; p = path.Dir(p) {
		if s.hides(p) {
			return true
		}
	}
	return false
}
