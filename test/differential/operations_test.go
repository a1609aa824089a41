package differential

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// An operation is a kind of call. Its first descriptor or path is the file that it changes.
type operation struct {
	kinds  string // of its arguments: see generator.argument
	weight int    // how often it is drawn; 0 if only scenarios use it
	traits trait
	do     func(w *worker, a []string) error
}

type trait int

const (
	looks     trait = 1 << iota // it changes nothing, and can be repeated
	opens                       // it opens the file, and must see all that was closed or synced
	changes                     // it changes the content
	buffers                     // and returns before the commit
	unchecked                   // it reads pages without asking for the attributes first
	locks
	event // it befalls the actor's machine, and ext4 has no part in it
)

var operations = map[string]operation{
	"mkdir":   {"dir dirmode", 8, 0, func(w *worker, a []string) error { return unix.Mkdir(w.path(a[0]), octal(a[1])) }},
	"rmdir":   {"dir", 3, 0, func(w *worker, a []string) error { return unix.Rmdir(w.path(a[0])) }},
	"unlink":  {"path", 5, 0, func(w *worker, a []string) error { return unix.Unlink(w.path(a[0])) }},
	"link":    {"path path", 5, 0, func(w *worker, a []string) error { return unix.Link(w.path(a[0]), w.path(a[1])) }},
	"symlink": {"target path", 2, 0, func(w *worker, a []string) error { return unix.Symlink(strings.TrimLeft(a[0], "/"), w.path(a[1])) }},
	"mknod":   {"path type mode", 1, 0, func(w *worker, a []string) error { return unix.Mknod(w.path(a[0]), uint32(bits(a[1]))|octal(a[2]), 0) }},
	"rename": {"path path renaming", 12, 0, func(w *worker, a []string) error {
		return unix.Renameat2(unix.AT_FDCWD, w.path(a[0]), unix.AT_FDCWD, w.path(a[1]), uint(bits(a[2])))
	}},
	"flink": {"fd path", 2, 0, func(w *worker, a []string) error {
		return unix.Linkat(unix.AT_FDCWD, w.link(a[0]), unix.AT_FDCWD, w.path(a[1]), unix.AT_SYMLINK_FOLLOW)
	}},
	"readlink": {"path", 2, looks, func(w *worker, a []string) error { return w.readlink(w.path(a[0])) }},
	"chdir":    {"dir", 4, 0, func(w *worker, a []string) error { return unix.Chdir(w.path(a[0])) }},
	"fchdir":   {"fd", 1, 0, func(w *worker, a []string) error { return unix.Fchdir(w.fds[a[0]]) }},
	"getcwd":   {"", 3, looks, (*worker).getcwd},
	"parent":   {"", 1, looks, func(w *worker, _ []string) error { return w.identify(unix.AT_FDCWD, "..") }},
	"umask":    {"umask", 1, 0, func(_ *worker, a []string) error { unix.Umask(int(octal(a[0]))); return nil }},
	"list": {"dir", 5, looks, func(w *worker, a []string) error {
		return w.with(a[0], unix.O_DIRECTORY, 0, w.list)
	}},
	"flist": {"fd", 3, looks, func(w *worker, a []string) error { return w.list(w.fds[a[0]]) }},
	"tree":  {"", 0, looks | opens, func(w *worker, _ []string) error { return w.tree("/") }},

	"stat": {"path", 10, looks, func(w *worker, a []string) error { return w.stat(unix.AT_FDCWD, w.path(a[0]), 0) }},
	"lstat": {"path", 3, looks, func(w *worker, a []string) error {
		return w.stat(unix.AT_FDCWD, w.path(a[0]), unix.AT_SYMLINK_NOFOLLOW)
	}},
	"fstat":  {"fd", 6, looks, func(w *worker, a []string) error { return w.stat(w.fds[a[0]], "", unix.AT_EMPTY_PATH) }},
	"statfs": {"path", 1, looks, func(w *worker, a []string) error { return unix.Statfs(w.path(a[0]), new(unix.Statfs_t)) }},
	"access": {"path access", 3, looks, func(w *worker, a []string) error { return unix.Access(w.path(a[0]), uint32(bits(a[1]))) }},
	"chmod":  {"path mode", 5, 0, func(w *worker, a []string) error { return unix.Chmod(w.path(a[0]), octal(a[1])) }},
	"fchmod": {"fd mode", 2, 0, func(w *worker, a []string) error { return unix.Fchmod(w.fds[a[0]], octal(a[1])) }},
	"chown":  {"path uid gid", 4, 0, func(w *worker, a []string) error { return unix.Lchown(w.path(a[0]), number(a[1]), number(a[2])) }},
	"fchown": {"fd uid gid", 1, 0, func(w *worker, a []string) error { return unix.Fchown(w.fds[a[0]], number(a[1]), number(a[2])) }},
	"utimes": {"path time time", 4, 0, func(w *worker, a []string) error {
		return unix.UtimesNanoAt(unix.AT_FDCWD, w.path(a[0]), []unix.Timespec{timespec(a[1]), timespec(a[2])}, 0)
	}},

	"setxattr": {"path xattr short tag setting", 4, 0, func(w *worker, a []string) error {
		return unix.Setxattr(w.path(a[0]), xattrs[a[1]], content(a[2], a[3]), bits(a[4]))
	}},
	"setacl": {"path acl uid permissions mode", 4, 0, func(w *worker, a []string) error {
		return unix.Setxattr(w.path(a[0]), xattrs[a[1]], acl(number(a[2]), octal(a[3]), octal(a[4])), 0)
	}},
	"getxattr":    {"path anyxattr room", 4, looks, func(w *worker, a []string) error { return w.getxattr(w.path(a[0]), xattrs[a[1]], number(a[2])) }},
	"listxattr":   {"path", 2, looks, func(w *worker, a []string) error { return w.listxattr(w.path(a[0]), false) }},
	"removexattr": {"path anyxattr", 3, 0, func(w *worker, a []string) error { return unix.Removexattr(w.path(a[0]), xattrs[a[1]]) }},

	"open":    {"slot path flags mode", 20, opens, func(w *worker, a []string) error { return w.open(a[0], w.path(a[1]), bits(a[2]), octal(a[3])) }},
	"opendir": {"slot dir", 2, opens, func(w *worker, a []string) error { return w.open(a[0], w.path(a[1]), unix.O_DIRECTORY, 0) }},
	"reopen":  {"slot fd flags", 2, opens, func(w *worker, a []string) error { return w.open(a[0], w.link(a[1]), bits(a[2]), 0) }},
	"tmpfile": {"slot dir mode", 1, opens, func(w *worker, a []string) error {
		return w.open(a[0], w.path(a[1]), unix.O_TMPFILE|unix.O_RDWR, octal(a[2]))
	}},
	"close": {"fd", 8, 0, func(w *worker, a []string) error { return w.close(a[0]) }},
	"fsync": {"fd", 3, 0, func(w *worker, a []string) error { return unix.Fsync(w.fds[a[0]]) }},
	"setfl": {"fd appending", 1, 0, func(w *worker, a []string) error {
		_, err := unix.FcntlInt(uintptr(w.fds[a[0]]), unix.F_SETFL, bits(a[1]))
		return err
	}},

	"get": {"path", 10, looks | opens, func(w *worker, a []string) error { return w.with(a[0], unix.O_RDONLY, 0, w.readAll) }},
	"put": {"path size tag", 10, opens | changes, func(w *worker, a []string) error { return w.put(a[0], content(a[1], a[2]), 0o666) }},
	"read": {"fd size", 5, looks, func(w *worker, a []string) error {
		w.markPosition(w.fds[a[0]])
		return w.read(number(a[1]), func(p []byte) (int, error) { return unix.Read(w.fds[a[0]], p) })
	}},
	"pread": {"fd offset size", 6, looks, func(w *worker, a []string) error {
		return w.read(number(a[2]), func(p []byte) (int, error) { return unix.Pread(w.fds[a[0]], p, offset(a[1])) })
	}},
	"readall":  {"fd", 4, looks, func(w *worker, a []string) error { return w.readAll(w.fds[a[0]]) }},
	"sendfile": {"fd offset size", 4, looks | unchecked, (*worker).sendfile},
	"seek":     {"fd offset whence", 3, looks, (*worker).seek},
	"sparse":   {"fd", 3, looks, (*worker).readSparse},
	"write": {"fd size tag", 10, changes | buffers, func(w *worker, a []string) error {
		return w.sayCount(unix.Write(w.fds[a[0]], content(a[1], a[2])))
	}},
	"pwrite": {"fd offset size tag", 8, changes | buffers, func(w *worker, a []string) error {
		data := content(a[2], a[3])
		return w.sayCount(unix.Pwritev(w.fds[a[0]], [][]byte{data[:len(data)/2], data[len(data)/2:]}, offset(a[1])))
	}},
	"truncate":  {"path offset", 3, changes, func(w *worker, a []string) error { return unix.Truncate(w.path(a[0]), offset(a[1])) }},
	"ftruncate": {"fd offset", 4, changes, func(w *worker, a []string) error { return unix.Ftruncate(w.fds[a[0]], offset(a[1])) }},
	"fallocate": {"fd allocating offset size", 5, changes, func(w *worker, a []string) error {
		return unix.Fallocate(w.fds[a[0]], uint32(bits(a[1])), offset(a[2]), offset(a[3]))
	}},
	"copy": {"fd offset fd offset size", 6, changes | buffers, (*worker).copyRange},

	"mmap": {"slot path", 3, opens, (*worker).mmap},
	"load": {"fd offset size", 8, looks | unchecked, (*worker).load},
	"store": {"path offset size tag", 3, opens | changes, func(w *worker, a []string) error {
		return w.with(a[0], unix.O_RDWR, 0, func(fd int) error { return w.store(fd, number(a[1]), content(a[2], a[3])) })
	}},

	"flock": {"fd lock", 5, locks, func(w *worker, a []string) error {
		how := map[string]int{"shared": unix.LOCK_SH, "exclusive": unix.LOCK_EX, "unlock": unix.LOCK_UN}[a[1]]
		return unix.Flock(w.fds[a[0]], how|unix.LOCK_NB)
	}},
	"setlk": {"fd lock short short", 5, locks, func(w *worker, a []string) error { return w.lock(unix.F_SETLK, a) }},
	"ofdlk": {"fd lock short short", 3, locks, func(w *worker, a []string) error { return w.lock(unix.F_OFD_SETLK, a) }},
	"getlk": {"fd lock short short", 3, locks | looks, func(w *worker, a []string) error { return w.lock(unix.F_GETLK, a) }},

	"install": {"path", 0, opens | changes, (*worker).install},
	"exec":    {"path", 0, 0, (*worker).exec},
	"exit":    {"", 0, 0, func(w *worker, _ []string) error { w.stopChild(); return nil }},

	"sleep":   {kinds: "milliseconds", traits: event},
	"restart": {traits: event}, // the program goes on meanwhile
	"reboot":  {traits: event}, // the same, but the machine's actors have ended
	"crash":   {traits: event},
}

var xattrs = map[string]string{"one": "user.one", "two": "user.two", "trusted": "trusted.one",
	"access": "system.posix_acl_access", "default": "system.posix_acl_default"}

func timespec(word string) unix.Timespec {
	switch word {
	case "now":
		return unix.Timespec{Nsec: unix.UTIME_NOW}
	case "omit":
		return unix.Timespec{Nsec: unix.UTIME_OMIT}
	}
	return unix.NsecToTimespec(offset(word) * (1e9 + 1))
}

// acl encodes an ACL with the permissions of a mode, and an entry for a user unless that is -1.
func acl(user int, permissions, mode uint32) []byte {
	const version, owner, named, group, mask, other = 2, 1, 2, 4, 16, 32
	value := binary.LittleEndian.AppendUint32(nil, version)
	add := func(tag, permissions uint32, id int) {
		value = binary.LittleEndian.AppendUint32(value, tag|permissions&7<<16)
		value = binary.LittleEndian.AppendUint32(value, uint32(id))
	}
	add(owner, mode>>6, -1)
	if user >= 0 {
		add(named, permissions, user)
	}
	add(group, mode>>3, -1)
	if user >= 0 {
		add(mask, mode>>3|permissions, -1)
	}
	add(other, mode, -1)
	return value
}

// getcwd asks for a while, so that it overlaps a racing call.
func (w *worker) getcwd([]string) error {
	const span = 2 * time.Millisecond
	var seen []string
	for began := time.Now(); len(seen) == 0 || time.Since(began) < span; {
		dir, err := unix.Getwd()
		if err != nil {
			return err
		}
		if !slices.Contains(seen, dir) {
			seen = append(seen, dir)
		}
	}
	for _, dir := range seen {
		w.say("%q ", strings.TrimPrefix(dir, w.top))
	}
	return nil
}

func (w *worker) lock(command int, a []string) error {
	l := unix.Flock_t{Type: int16(bits(a[1])), Start: offset(a[2]), Len: offset(a[3])}
	err := unix.FcntlFlock(uintptr(w.fds[a[0]]), command, &l)
	if err == nil && command == unix.F_GETLK && l.Type != unix.F_UNLCK {
		return unix.EAGAIN // POSIX leaves open which of several locks is named
	}
	return err
}
