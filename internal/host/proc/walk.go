package proc

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Uses is what all mount namespaces make of some FUSE file systems.
type Uses struct {
	Mounts []Mount  // those that show one of them, or a part of one
	Inside []string // the paths from their roots on which something is mounted
	Lines  int      // of all tables, as a measure of the work
}

// MountsOf looks for the file systems with the given minor device numbers, in each mount namespace
// that has a process. An error means that the result may be incomplete.
func MountsOf(minors ...uint32) (u Uses, _ error) {
	err := walkMounts(func(p Process, table []Mount) { u.add(p, table, minors) })
	return u, err
}

func (u *Uses) add(p Process, table []Mount, minors []uint32) {
	u.Lines += len(table)
	ours := map[int]Mount{}
	for _, m := range table {
		if m.process = p; m.Major == 0 && slices.Contains(minors, m.Minor) {
			ours[m.ID], u.Mounts = m, append(u.Mounts, m)
		}
	}
	for _, m := range table {
		if parent, ok := ours[m.Parent]; ok {
			u.Inside = append(u.Inside, parent.PathOf(m.Point))
		}
	}
}

// PathOf turns a path below m.Point into the path from the root of m's file system. The kernel
// calls m.Root deleted also while it looks the name up again, so that is ignored.
func (m Mount) PathOf(below string) string {
	return path.Join("/", strings.TrimSuffix(m.Root, "//deleted"), strings.TrimPrefix(below, m.Point))
}

// walkMounts calls visit with the table of each namespace, and a process in it.
//
// A process shows only the mounts below its root. So a table comes from a process that has not
// changed its root, or else from a thread that enters the namespace. Of other users' processes, an
// ordinary user gets what they show.
func walkMounts(visit func(Process, []Mount)) error {
	pids, err := All()
	w := walk{visit: visit, whole: map[string]bool{}, shown: map[[32]byte]bool{}, confined: map[string][]Process{}}
	for _, pid := range pids {
		if !w.look(Of(pid)) { // its first thread has ended, but others may run
			for _, thread := range Of(pid).Threads() {
				w.look(Of(thread))
			}
		}
	}
	for ns, processes := range w.confined {
		for _, p := range processes {
			if !w.whole[ns] {
				w.enter(p, ns)
			}
		}
	}
	if err == nil && len(w.shown) == 0 {
		err = errors.New("/proc shows no mounts")
	}
	return errors.Join(err, w.err)
}

type walk struct {
	visit    func(Process, []Mount)
	whole    map[string]bool      // namespaces that are done
	shown    map[[32]byte]bool    // sums of the tables that were visited
	confined map[string][]Process // by namespace: processes that have changed their root
	err      error
}

// look visits the table of a process, if it is new. It returns false if the process has ended.
func (w *walk) look(p Process) bool {
	ns, err := os.Readlink(p.path("ns/mnt"))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return w.showOwn(p)
	case err != nil:
		return w.show(p, nil, err)
	case w.whole[ns]:
		return true
	}
	raw, err := os.ReadFile(p.path("mountinfo"))
	if err != nil {
		return w.show(p, nil, err)
	}
	// These come after the table, since the process may be on its way into a container.
	root, now := p.link("root"), p.link("ns/mnt")
	if root == "/" && now == ns && len(raw) > 0 {
		w.whole[ns] = w.show(p, raw, nil)
	} else if now != "" {
		w.confined[now] = append(w.confined[now], p)
	}
	return now != ""
}

// enter visits the table of a namespace whose processes have all changed their root.
func (w *walk) enter(p Process, ns string) {
	raw, err := readInside(p)
	if now := p.link("ns/mnt"); w.show(p, raw, err) {
		w.whole[ns] = now == ns
	} else {
		w.showOwn(p)
	}
}

// showOwn visits what a process shows.
func (w *walk) showOwn(p Process) bool {
	raw, err := os.ReadFile(p.path("mountinfo"))
	return w.show(p, raw, err)
}

// show visits a table that could be read, and reports whether it could.
func (w *walk) show(p Process, raw []byte, err error) bool {
	// The table of a process that is ending gives EINVAL.
	if ended := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL); !ended && w.err == nil {
		w.err = err
	}
	if sum := sha256.Sum256(raw); err == nil && !w.shown[sum] {
		w.shown[sum] = true
		w.visit(p, parseMounts(string(raw)))
	}
	return err == nil
}
