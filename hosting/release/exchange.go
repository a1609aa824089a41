// This file decides which directories are staged whole, and replaces each by one rename.
//
// The mount makes renames one after another, and each may wait for a commit. So their number must
// not follow that of the files.

package release

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	// A directory stays the same one unless an exchange saves manyRenames.
	manyRenames = 8
	// Nor is it exchanged if it has more than entriesPerChange entries for each one that changes.
	entriesPerChange = 5
)

// blockers has the paths that must stay where they are, and all directories above those.
type blockers map[string]bool

func (b blockers) add(name string) {
	for ; name != "." && !b[name]; name = path.Dir(name) {
		b[name] = true
	}
}

// dataBlockers returns the data and the databases, which are judged right before each rename.
func (p *plan) dataBlockers() blockers {
	b := blockers{}
	for _, all := range []spec.Paths{p.data.named, p.data.left, p.data.written, p.data.databases} {
		for name := range all {
			b.add(name)
		}
	}
	return b
}

// isDropped reports whether the plan removes a directory, and puts nothing in its place.
func (p *plan) isDropped(name string) bool {
	_, wanted := p.want[name]
	return !wanted && p.outgoing[name] != nil && p.outgoing[name].IsDir()
}

// isLasting reports whether both the directory and the release have a directory at a path.
func (p *plan) isLasting(name string) bool {
	want, wanted := p.want[name]
	return wanted && want.IsDir() && p.fates[name] == stays
}

// candidates returns the directories that are worth an exchange, by the plan alone.
func (p *plan) candidates() spec.Paths {
	countBelow := func(names []string) map[string]int {
		counts := map[string]int{}
		for _, name := range names {
			for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
				counts[dir]++
			}
		}
		return counts
	}
	changes := countBelow(append(pathsOf(p.puts), p.removes...))
	entries := countBelow(slices.Collect(maps.Keys(p.want)))
	renames := map[string]int{}
	for _, name := range append(topmost(p.puts), p.removes...) {
		renames[path.Dir(name)]++
	}
	worth := spec.Paths{}
	for _, name := range slices.Backward(p.names) {
		isWorth := renames[name] >= manyRenames && entries[name] <= entriesPerChange*changes[name]
		if isWorth && (p.isLasting(name) || p.isDropped(name)) {
			worth[name], renames[name] = true, 1
		}
		renames[path.Dir(name)] += renames[name]
	}
	return worth
}

// surveyed is what a directory has now.
type surveyed struct {
	stamp     stamp
	isPlain   bool     // it has only what releases name, and a new directory would be like it
	subdirs   []string // that releases name
	unchanged []string // the files and links that stay
}

// chooseWhole returns the directories that may be exchanged, with all directories inside them, and
// the files that stay in those.
func (t *Tree) chooseWhole(ctx context.Context, p *plan) (dirs map[string]stamp, unchanged []string, _ error) {
	worth, blocked := p.candidates(), p.dataBlockers()
	all := map[string]surveyed{}
	var mu sync.Mutex
	level := slices.DeleteFunc(worth.Sorted(), func(name string) bool { return worth.Covers(path.Dir(name)) })
	for len(level) > 0 {
		var next []string
		err := forEach(ctx, level, func(name string) error {
			s := t.survey(p, name)
			mu.Lock()
			defer mu.Unlock()
			all[name], next = s, append(next, s.subdirs...)
			if !s.isPlain {
				blocked.add(name)
			}
			return nil
		})
		if err != nil {
			return nil, nil, err
		}
		level = next
	}
	maps.DeleteFunc(worth, func(name string, _ bool) bool { return blocked[name] })
	dirs = map[string]stamp{}
	for name, s := range all {
		if worth.Covers(name) {
			dirs[name], unchanged = s.stamp, append(unchanged, s.unchanged...)
		}
	}
	return dirs, unchanged, nil
}

// survey takes the stamp first, so that it vouches for all the rest. A directory that cannot be
// read is not plain.
func (t *Tree) survey(p *plan, name string) (s surveyed) {
	if p.data.named[name] || p.fates[name] == blocked {
		return s
	}
	dir, err := t.Dir.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return s
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil {
		return s
	}
	s.stamp = stampOf(info)
	s.isPlain = s.stamp.isSettled() && (!p.isLasting(name) || t.isAsMade(info, p.want[name])) && !hasSettings(dir)
	names, err := dir.Readdirnames(0)
	s.isPlain = s.isPlain && err == nil
	for _, base := range names {
		inner := path.Join(name, base)
		want, wanted := p.want[inner]
		switch old := p.outgoing[inner]; {
		case old != nil && !old.IsDir():
		case old == nil && (!wanted || p.added[inner]):
			s.isPlain = false
		case old != nil || want.IsDir():
			s.subdirs = append(s.subdirs, inner)
		default:
			s.unchanged = append(s.unchanged, inner)
		}
	}
	return s
}

// isAsMade reports whether a directory has the mode and the owner that a staged one gets.
func (t *Tree) isAsMade(info fs.FileInfo, want entry) bool {
	uid, gid := t.UID, t.UID
	if t.UID == 0 {
		uid, gid = uint32(os.Geteuid()), uint32(os.Getegid())
	}
	st := info.Sys().(*syscall.Stat_t)
	return info.Mode() == fs.ModeDir|want.Mode && st.Uid == uid && st.Gid == gid
}

// hasSettings reports whether a directory may have an ACL, another extended attribute, a quota, a
// policy or a trash time of its own.
func hasSettings(dir *os.File) bool {
	if size, err := unix.Flistxattr(int(dir.Fd()), nil); size != 0 || err != nil {
		return true
	}
	configured, err := door.Configured(dir)
	return configured || err != nil
}

// exchangeable returns the topmost staged directories for which nothing has changed since the
// preparation, but for writes to the files that both versions share.
func (t *Tree) exchangeable(ctx context.Context, p *plan, n *notes) (names []string, _ error) {
	blocked := p.dataBlockers()
	puts := spec.PathsOf(pathsOf(p.puts))
	for name := range n.Puts {
		if !puts[name] {
			blocked.add(name)
		}
	}
	for name, was := range n.Old {
		if now := p.outgoing[name]; now == nil || !was.matches(now) {
			blocked.add(name)
		}
	}
	for name := range p.outgoing {
		if _, noted := n.Old[name]; !noted {
			blocked.add(name)
		}
	}
	var mu sync.Mutex
	err := forEach(ctx, runsOf(slices.Collect(maps.Keys(n.Dirs))), func(run []string) error {
		changed := t.changedDirs(n, run)
		mu.Lock()
		defer mu.Unlock()
		for _, name := range changed {
			blocked.add(name)
		}
		return nil
	})
	chosen := spec.Paths{}
	for _, name := range p.names {
		_, isStaged := n.Dirs[name]
		if isStaged && !blocked[name] && (p.isLasting(name) || p.isDropped(name)) && !chosen.Covers(name) {
			chosen[name] = true
		}
	}
	return chosen.Sorted(), err
}

// changedDirs returns the directories of a run that do not show their noted stamp.
func (t *Tree) changedDirs(n *notes, run []string) []string {
	parent, err := openDir(t.Dir, path.Dir(run[0]))
	if err != nil {
		return run
	}
	defer parent.Close()
	return slices.DeleteFunc(slices.Clone(run), func(name string) bool {
		info, err := parent.Lstat(path.Base(name))
		return err == nil && stampOf(info) == n.Dirs[name]
	})
}

// exchange returns the directories that it has replaced or taken away. The old ones then lie in the
// staging directory.
func (t *Tree) exchange(ctx context.Context, p *plan, staging *os.Root, n *notes) (spec.Paths, error) {
	done := spec.Paths{}
	if len(n.Dirs) == 0 {
		return done, nil
	}
	names, err := t.exchangeable(ctx, p, n)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := cmp.Or(t.nextStep(), ctx.Err()); err != nil {
			return nil, err
		}
		flags := uint(unix.RENAME_EXCHANGE)
		if p.isDropped(name) {
			flags = unix.RENAME_NOREPLACE
		}
		switch err := rename(t.Dir, name, staging, n.place(name), flags); {
		case err == nil:
			done[name] = true
		case !isRefusal(err):
			return nil, err
		}
	}
	return done, nil
}

// isRefusal reports whether a rename has certainly changed nothing, as at the border of a quota.
// The files then move one by one.
func isRefusal(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return slices.Contains([]syscall.Errno{unix.EXDEV, unix.EBUSY, unix.EDQUOT, unix.EPERM, unix.EINVAL, unix.ENOENT}, errno)
}
