// This file finds out which local files a command writes, and which programs it starts. The command
// gets its own mount namespace, which fanotify watches, so each event is from it or a descendant.
// The command never waits for the watcher, and no event is dropped.

package supervisor

import (
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// A rename has no event. So the latest files are followed for a while: a program may
	// receive an upload in /tmp, and then move it.
	mostFollowed = 64
	followFor    = time.Minute
)

// markMounts watches the mounts of the calling thread, which must have a namespace of its own. It
// returns the descriptors for watchWrites.
func markMounts(skip func(point string) bool) (fds []int, _ error) {
	all, err := proc.Mounts()
	if err != nil {
		return nil, err
	}
	group, err := unix.FanotifyInit(unix.FAN_CLOEXEC|unix.FAN_NONBLOCK|unix.FAN_UNLIMITED_QUEUE, unix.O_RDONLY|unix.O_LARGEFILE|unix.O_CLOEXEC|unix.O_NONBLOCK)
	if err != nil {
		return nil, os.NewSyscallError("fanotify_init", err)
	}
	visible := map[string]bool{"/": true} // after chroot, the table may lack it
	for _, m := range all {
		visible[m.Point] = m.IsLocal()
	}
	for point, local := range visible {
		if !local || skip(point) {
			continue
		}
		const how = unix.FAN_MARK_ADD | unix.FAN_MARK_MOUNT
		err := unix.FanotifyMark(group, how, unix.FAN_MODIFY|unix.FAN_CLOSE_WRITE, unix.AT_FDCWD, point)
		if err != nil && point == "/" { // others may be covered, or gone by now
			return nil, errors.Join(os.NewSyscallError("fanotify_mark", err), unix.Close(group))
		}
		_ = unix.FanotifyMark(group, how, unix.FAN_OPEN_EXEC, unix.AT_FDCWD, point) // since Linux 5.0
	}
	// Without the namespace, the paths of the last events would lack their mount points.
	namespace, err := unix.Open(proc.ThreadMountNamespace, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, errors.Join(err, unix.Close(group))
	}
	return []int{group, namespace}, nil
}

// writeWatcher reads the events. It is for one goroutine.
type writeWatcher struct {
	fds      []int
	followed []file
}

type file struct {
	fd   int
	path string
	at   time.Time
}

// watchWrites takes over the descriptors of markMounts.
func watchWrites(fds []int) *writeWatcher { return &writeWatcher{fds: fds} }

// Close ends the watch.
func (w *writeWatcher) Close() {
	for _, f := range w.followed {
		w.fds = append(w.fds, f.fd)
	}
	for _, fd := range w.fds {
		_ = unix.Close(fd) // nothing was written
	}
}

// Read returns what has happened since the last call, without waiting: the present names of the
// files that were written, and the programs that were started.
func (w *writeWatcher) Read() (written, started []string, _ error) {
	before := w.followed
	w.followed = nil
	for _, f := range before {
		old := f.path
		f.path = nameOf(f.fd)
		if f.path != old && f.path != "" {
			written = append(written, f.path)
		}
		w.follow(f)
	}
	var buffer [64 * unix.FAN_EVENT_METADATA_LEN]byte
	for {
		n, err := unix.Read(w.fds[0], buffer[:])
		if err == unix.EMFILE || err == unix.ENFILE || err == unix.ENOMEM {
			return written, started, os.NewSyscallError("fanotify", err)
		}
		for raw := range slices.Chunk(buffer[:max(n, 0)], unix.FAN_EVENT_METADATA_LEN) {
			var e unix.FanotifyEventMetadata
			_, _ = binary.Decode(raw, binary.NativeEndian, &e) // it has that size
			f := file{int(e.Fd), nameOf(int(e.Fd)), time.Now()}
			if e.Mask&unix.FAN_OPEN_EXEC != 0 {
				started = append(started, f.path)
			}
			if e.Mask == unix.FAN_OPEN_EXEC || f.path == "" {
				_ = unix.Close(f.fd) // it was only opened
				continue
			}
			written = append(written, f.path)
			w.follow(f)
		}
		if n < len(buffer) {
			return written, started, nil
		}
	}
}

// follow keeps a file, or closes it.
func (w *writeWatcher) follow(f file) {
	if f.path == "" || time.Since(f.at) > followFor {
		_ = unix.Close(f.fd) // it was only opened
		return
	}
	old := slices.IndexFunc(w.followed, func(g file) bool { return g.path == f.path && nameOf(g.fd) == f.path })
	if old < 0 && len(w.followed) == mostFollowed {
		old = 0
	}
	if old >= 0 {
		_ = unix.Close(w.followed[old].fd) // it was only opened
		w.followed = slices.Delete(w.followed, old, old+1)
	}
	w.followed = append(w.followed, f)
}

// nameOf returns the present path of a regular file, or "" if it is deleted.
func nameOf(fd int) string {
	path, _ := os.Readlink(proc.Self.FD(fd)) // then it has none
	var info unix.Stat_t
	if unix.Fstat(fd, &info) != nil || info.Nlink == 0 || info.Mode&unix.S_IFMT != unix.S_IFREG {
		return ""
	}
	return strings.TrimSuffix(path, " (deleted)") // it has another link
}
