package edges

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// A sample is a tree with one value near one limit. The methods that take n make one.
type sample struct {
	label    string
	mount    string // through which it is made
	top      string // from the root of the volume
	file     string // the same; it lies below top
	named    bool   // the path of file is the value
	closed   bool   // the trash may be unable to note who could reach the file
	chance   *rand.Rand
	alphabet seedtest.OddAlphabet
	level    wire.Level // of the colony when it was made
	want     tree
}

// fitForTrash returns the part of the tree that the trash keeps.
func (s *sample) fitForTrash() tree {
	size, depth := record.TrashLimits(s.level)
	fit := maps.Clone(s.want)
	maps.DeleteFunc(fit, func(key string, e entry) bool {
		at := s.top + key
		return len(at) > size || strings.Count(at, "/") > depth || e.xattrs > trashXattrs || e.xattrBytes > trashXattrBytes
	})
	return fit
}

func (s *sample) draw(size int) string { return s.alphabet.Name(s.chance, size) }

// edit makes the sample's file, changes it and syncs it.
func (s *sample) edit(change func(*os.File) error) error {
	return reach(s.mount+s.file, true, func(at string) error {
		f, err := os.OpenFile(at, os.O_RDWR|os.O_CREATE, 0o644)
		if err != nil {
			return err
		}
		return errors.Join(change(f), f.Sync(), f.Close())
	})
}

// times calls do n times, or until it fails.
func times(n int, do func(i int) error) error {
	for i := range n {
		if err := do(i); err != nil {
			return err
		}
	}
	return nil
}

func (s *sample) content(n int) error {
	return s.edit(func(f *os.File) error {
		_, err := f.WriteString(s.draw(n))
		return err
	})
}

func (s *sample) place(below string) error {
	s.file = s.top + "/" + below
	s.named = true
	return s.content(2 * honeyant.InlineLimit)
}

func (s *sample) name(n int) error { return s.place(s.draw(n) + "/" + s.draw(n)) }

func (s *sample) path(n int) error { return s.place(s.alphabet.Path(s.chance, n-len(s.top)-1)) }

func (s *sample) dirPath(n int) error { return s.path(n + len("/") + honeyant.MaxName) }

func (s *sample) depth(n int) error {
	above := n - strings.Count(s.top, "/") - 1
	return s.place(strings.Repeat(s.draw(1)+"/", above) + "f")
}

// paths makes so many files with long paths that a list of them has n bytes.
func (s *sample) paths(n int) error {
	const each = 4000
	prefix := s.top + "/" + s.alphabet.Path(s.chance, each-len(s.top)-len("//0000")) + "/0"
	return reach(s.mount+prefix, true, func(at string) error {
		return times(n/each+1, func(i int) error { return os.WriteFile(fmt.Sprintf("%s%03d", at, i), []byte("x"), 0o644) })
	})
}

func (s *sample) symlink(n int) error { return os.Symlink(s.draw(n), s.mount+s.file) }

func (s *sample) size(n int) error {
	return s.edit(func(f *os.File) error {
		_, err := f.WriteAt([]byte("x"), int64(n-1))
		return err
	})
}

func (s *sample) extents(n int) error {
	return s.edit(func(f *os.File) error {
		return times(n, func(i int) error {
			_, err := f.WriteAt([]byte(s.draw(100)), int64(i)<<13)
			return err
		})
	})
}

func (s *sample) entries(n int) error {
	return times(n, func(i int) error {
		return os.WriteFile(fmt.Sprintf("%s%s/%s%05d", s.mount, s.top, s.draw(honeyant.MaxName-5), i), []byte("x"), 0o644)
	})
}

func (s *sample) links(n int) error {
	return s.edit(func(f *os.File) error {
		return times(n-1, func(i int) error { return os.Link(f.Name(), fmt.Sprint(f.Name(), i)) })
	})
}

func (s *sample) locks(n int) error {
	return s.edit(func(f *os.File) error {
		return times(n, func(i int) error {
			return unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK, Start: int64(2 * i), Len: 1})
		})
	})
}

func (s *sample) lockedFiles(n int) error {
	for i := range n {
		f, err := os.Create(fmt.Sprint(s.mount, s.file, i))
		if err != nil {
			return err
		}
		defer f.Close()
		if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
			return err
		}
	}
	return nil
}

// setXattrs gives the file count attributes. sizes tells those of each name and value.
func (s *sample) setXattrs(count int, sizes func(i int) (name, value int)) error {
	return s.edit(func(f *os.File) error {
		return times(count, func(i int) error {
			name, value := sizes(i)
			return unix.Fsetxattr(int(f.Fd()), fmt.Sprintf("user.%04d%s", i, s.draw(name-shortXattr)), []byte(s.draw(value)), 0)
		})
	})
}

const shortXattr = len("user.0000")

// share returns part i of a total that is divided into nearly equal parts.
func share(total, parts, i int) int { return (total + i) / parts }

func (s *sample) xattrName(n int) error {
	return s.setXattrs(1, func(int) (int, int) { return n, 1 })
}

func (s *sample) xattrValue(n int) error {
	return s.setXattrs(1, func(int) (int, int) { return shortXattr, n })
}

func (s *sample) xattrCount(n int) error {
	return s.setXattrs(n, func(int) (int, int) { return shortXattr, 1 })
}

func (s *sample) xattrNames(n int) error {
	count := n/honeyant.MaxName + 1
	return s.setXattrs(count, func(i int) (int, int) { return share(n, count, i) - len("\x00"), 0 })
}

func (s *sample) xattrBytes(n int) error {
	count := n/honeyant.MaxXattr + 1
	return s.setXattrs(count, func(i int) (int, int) { return shortXattr, share(n, count, i) - shortXattr - xattrOverhead })
}

// acl closes the top with an ACL of n entries.
func (s *sample) acl(n int) error {
	const unnamed = 4
	s.closed = true
	list := acl.List{{Tag: acl.UserObj, Perm: 7, ID: acl.NoID}}
	for user := range n - unnamed {
		list = append(list, acl.Entry{Tag: acl.User, Perm: 5, ID: uint32(1000 + user)})
	}
	list = append(list, acl.List{{Tag: acl.GroupObj, ID: acl.NoID}, {Tag: acl.Mask, Perm: 5, ID: acl.NoID}, {Tag: acl.Other, ID: acl.NoID}}...)
	return errors.Join(s.content(1), unix.Setxattr(s.mount+s.top, record.XattrAccess, list.Bytes(), 0))
}

// closedDirs puts the file below n directories that each admit another user.
func (s *sample) closedDirs(n int) error {
	s.file = s.top + strings.Repeat("/d", n) + "/f"
	s.closed = n > record.MaxGates
	err := times(n, func(i int) error {
		dir := s.mount + s.top + strings.Repeat("/d", i+1)
		return errors.Join(os.Mkdir(dir, 0o700), os.Chown(dir, 1000+i, 0))
	})
	return errors.Join(err, s.content(1))
}

func (s *sample) mtime(n int) error {
	return s.edit(func(f *os.File) error {
		return unix.UtimesNano(f.Name(), []unix.Timespec{{Sec: int64(-n)}, {Sec: int64(n), Nsec: 999_999_999}})
	})
}
