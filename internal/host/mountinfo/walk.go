package mountinfo

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// SeesAllProcesses reports whether this process is in the first PID namespace, whose number is
// fixed (linux/proc_ns.h). In any other, Walk misses the processes outside it.
func SeesAllProcesses() bool {
	ns, _ := os.Readlink("/proc/self/ns/pid")
	return ns == "pid:[4026531836]"
}

// Walk calls visit with the table of each mount namespace that has a process. An error means that
// a table may be incomplete or missing; the others have been visited.
//
// A process shows only the mounts below its root. So a table comes from a process that has not
// changed its root, or else from a thread that enters the namespace. Of other users' processes, an
// ordinary user gets what they show.
func Walk(visit func(table []Mount)) error {
	return WalkProcesses(func(_ string, table []Mount) { visit(table) })
}

// WalkProcesses is Walk, but also tells the directory in /proc of a process in each namespace.
func WalkProcesses(visit func(process string, table []Mount)) error {
	pids, err := numbered("/proc")
	w := walk{visit: visit, whole: map[string]bool{}, shown: map[[32]byte]bool{}, confined: map[string][]string{}}
	for _, dir := range pids {
		if !w.look(dir) { // its first thread has ended, but others may run
			threads, _ := numbered(dir + "/task")
			for _, dir := range threads {
				w.look(dir)
			}
		}
	}
	for ns, dirs := range w.confined {
		for _, dir := range dirs {
			if !w.whole[ns] {
				w.enter(dir, ns)
			}
		}
	}
	if err == nil && len(w.shown) == 0 {
		err = errors.New("/proc shows no mounts")
	}
	return errors.Join(err, w.err)
}

type walk struct {
	visit    func(string, []Mount)
	whole    map[string]bool     // namespaces that are done
	shown    map[[32]byte]bool   // sums of the tables that were visited
	confined map[string][]string // by namespace: processes that have changed their root
	err      error
}

// look visits the table of a process, if it is new. It returns false if the process has ended.
func (w *walk) look(dir string) bool {
	ns, err := os.Readlink(dir + "/ns/mnt")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return w.showOwn(dir)
	case err != nil:
		return w.show(dir, nil, err)
	case w.whole[ns]:
		return true
	}
	raw, err := os.ReadFile(dir + "/mountinfo")
	if err != nil {
		return w.show(dir, nil, err)
	}
	// These come after the table, since the process may be on its way into a container.
	root, _ := os.Readlink(dir + "/root")
	now, _ := os.Readlink(dir + "/ns/mnt")
	if root == "/" && now == ns && len(raw) > 0 {
		w.whole[ns] = w.show(dir, raw, nil)
	} else if now != "" {
		w.confined[now] = append(w.confined[now], dir)
	}
	return now != ""
}

// enter visits the table of a namespace whose processes have all changed their root.
func (w *walk) enter(dir, ns string) {
	raw, err := readInside(dir)
	if now, _ := os.Readlink(dir + "/ns/mnt"); w.show(dir, raw, err) {
		w.whole[ns] = now == ns
	} else {
		w.showOwn(dir)
	}
}

// showOwn visits what a process shows.
func (w *walk) showOwn(dir string) bool {
	raw, err := os.ReadFile(dir + "/mountinfo")
	return w.show(dir, raw, err)
}

// show visits a table that could be read, and reports whether it could.
func (w *walk) show(dir string, raw []byte, err error) bool {
	// The table of a process that is ending gives EINVAL.
	if ended := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL); !ended && w.err == nil {
		w.err = err
	}
	if sum := sha256.Sum256(raw); err == nil && !w.shown[sum] {
		w.shown[sum] = true
		w.visit(dir, Parse(string(raw)))
	}
	return err == nil
}

// numbered lists the directories of processes or threads. Unlike filepath.Glob, it reads nothing
// below them, which would be most of the cost.
func numbered(dir string) (dirs []string, _ error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	for _, name := range names {
		if '0' <= name[0] && name[0] <= '9' {
			dirs = append(dirs, dir+"/"+name)
		}
	}
	return dirs, err
}
