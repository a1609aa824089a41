package posix

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// setIDCases try each change as each kind of user on each kind of mode. The files belong to alice
// and guild.
func setIDCases() (cases []testCase) {
	const large = 300 << 10 // a mount shares the extents of such a copy
	through := func(flags int, change func(fd int, source string) error) func(string, string) error {
		return func(path, source string) error {
			fd, err := unix.Open(path, flags|unix.O_CLOEXEC, 0)
			if err != nil {
				return err
			}
			return errors.Join(change(fd, source), unix.Close(fd))
		}
	}
	write := func(fd int, _ string) error {
		_, err := unix.Write(fd, []byte("y"))
		return err
	}
	allocate := func(mode uint32) func(string, string) error {
		return through(unix.O_RDWR, func(fd int, _ string) error { return fallocate(fd, mode, 0, 8192) })
	}
	copyOf := func(size int) func(string, string) error {
		return through(unix.O_RDWR, func(fd int, source string) error {
			return through(unix.O_RDONLY, func(from int, _ string) error {
				_, err := unix.CopyFileRange(from, nil, fd, nil, size, 0)
				return err
			})(source, "")
		})
	}
	for _, k := range []struct {
		name   string
		change func(path, source string) error
	}{
		{"write", through(unix.O_RDWR, write)},
		{"append", through(unix.O_WRONLY|unix.O_APPEND, write)},
		{"truncate", func(path, _ string) error { return unix.Truncate(path, 2) }},
		{"O_TRUNC", func(path, _ string) error { return try(path, unix.O_WRONLY|unix.O_TRUNC) }},
		{"fallocate", allocate(0)},
		{"punch", allocate(unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE)},
		{"small copy", copyOf(100)},
		{"large copy", copyOf(large)},
		{"chown", func(path, _ string) error { return unix.Chown(path, -1, staff) }},
	} {
		cases = append(cases, testCase{k.name, true, func(c *check) {
			c.write("source", string(make([]byte, large)), 0o644)
			c.setIDTable(k.name == "chown", func(path string) error { return k.change(path, c.at("source")) })
		}})
	}
	return cases
}

func (c *check) setIDTable(chown bool, change func(path string) error) {
	modes := [...]uint32{0o6777, 0o6666}
	for _, who := range []struct {
		name           string
		uid            int
		groups         []int
		content, owner [len(modes)]uint32 // the modes after such a change; 0: it is not allowed
	}{
		{"root", 0, nil, [...]uint32{0o6777, 0o6666}, [...]uint32{0o777, 0o2666}},
		{"the owner in the group", alice, []int{guild}, [...]uint32{0o777, 0o2666}, [...]uint32{0o777, 0o2666}},
		{"the owner outside", alice, nil, [...]uint32{0o777, 0o666}, [...]uint32{0o777, 0o666}},
		{"a member", bob, []int{guild}, [...]uint32{0o777, 0o2666}, [len(modes)]uint32{}},
		{"another user", bob, nil, [...]uint32{0o777, 0o666}, [len(modes)]uint32{}},
	} {
		after := who.content
		if chown {
			after = who.owner
		}
		for i, mode := range modes {
			name := fmt.Sprintf("%o by %s", mode, who.name)
			p := c.write(name, "x", 0o600)
			c.give(p, alice, guild)
			c.ok(unix.Chmod(p, mode), "chmod")
			want, errno := after[i], unix.Errno(0)
			if want == 0 {
				want, errno = mode, unix.EPERM
			}
			var err error
			c.as(who.uid, staff, who.groups, func() { err = change(p) })
			c.want(errno, err, name)
			equal(c, fmt.Sprintf("%o", c.lstat(p).Mode&0o7777), fmt.Sprintf("%o", want), name)
		}
	}
}
