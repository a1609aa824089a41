package proc

import (
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A Watcher tells whether MountsOf would find other mounts than before. That takes three system
// calls for each namespace, whatever the number of processes and mounts. It keeps no other
// namespace alive, and is not safe for concurrent use.
type Watcher struct {
	table int // this namespace's, or -1
	last  []namespace
}

// namespace is enough to notice a new or a lost mount, because mount IDs only rise.
type namespace struct {
	id, newest uint64
	mounts     uint32
}

// WatchMounts returns a Watcher, which the caller must close.
func WatchMounts() *Watcher {
	table, _ := unix.Open(MountTable, unix.O_RDONLY|unix.O_CLOEXEC, 0) // poll ignores -1
	return &Watcher{table: table}
}

// Close frees the Watcher.
func (w *Watcher) Close() {
	_ = unix.Close(w.table) // only read
	w.table = -1
}

// Changed reports whether mounts were made or removed since the last call. If all is false, it has
// seen only this namespace: the others need Linux 6.12 and root. A mount that is moved within
// another namespace is no change.
func (w *Watcher) Changed() (changed, all bool) {
	own := []unix.PollFd{{Fd: int32(w.table), Events: unix.POLLPRI}}
	ready, err := unix.Poll(own, 0)
	now := namespaces()
	changed = ready > 0 || err != nil || !slices.Equal(now, w.last)
	w.last = now
	return changed, now != nil
}

// From linux/nsfs.h and linux/mount.h.
const (
	nsMountInfo      = 0x8010b70a
	nsMountNext      = 0x8010b70b
	nsMountPrevious  = 0x8010b70c
	listmountRoot    = ^uint64(0)
	listmountReverse = 1
)

// namespaces lists all mount namespaces, or returns nil.
func namespaces() []namespace {
	home, err := unix.Open("/proc/self/ns/mnt", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(home)
	own, _, errno := describe(home, nsMountInfo)
	if errno != 0 || own.newest == 0 || unix.Geteuid() != 0 {
		return nil
	}
	all := []namespace{own}
	for _, direction := range []uintptr{nsMountNext, nsMountPrevious} {
		for at := home; ; {
			ns, next, errno := describe(at, direction)
			if at != home {
				_ = unix.Close(at) // only read
			}
			if errno == unix.ENOENT {
				break
			} else if errno != 0 {
				return nil
			}
			all, at = append(all, ns), next
		}
	}
	return all
}

// describe describes the namespace of fd, or opens and describes its neighbour.
func describe(fd int, request uintptr) (_ namespace, neighbour int, _ unix.Errno) {
	var info struct {
		size, mounts uint32
		id           uint64
	}
	opened, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(unsafe.Pointer(&info)))
	if errno != 0 {
		return namespace{}, -1, errno
	}
	list := struct {
		size, _                 uint32
		below, after, namespace uint64
	}{size: 32, below: listmountRoot, namespace: info.id}
	var newest uint64 // stays 0 for a namespace without a root
	_, _, _ = unix.Syscall6(unix.SYS_LISTMOUNT, uintptr(unsafe.Pointer(&list)), uintptr(unsafe.Pointer(&newest)), 1, listmountReverse, 0, 0)
	return namespace{info.id, newest, info.mounts}, int(opened), 0
}
