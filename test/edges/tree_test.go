package edges

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// reach calls use with a short alias of a path, which may be too long for the kernel. It makes the
// missing directories if create is set.
func reach(long string, create bool, use func(short string) error) error {
	dir, err := os.Open("/")
	if err != nil {
		return err
	}
	defer func() { dir.Close() }()
	for name := range strings.SplitSeq(path.Dir(long)[1:], "/") {
		next, err := os.Open(within(dir, name))
		if create && errors.Is(err, os.ErrNotExist) {
			if err = os.Mkdir(within(dir, name), 0o755); err == nil {
				next, err = os.Open(within(dir, name))
			}
		}
		if err != nil {
			return err
		}
		dir.Close()
		dir = next
	}
	return use(within(dir, path.Base(long)))
}

func within(dir *os.File, name string) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), name)
}

// entry is what must survive of a file or directory.
type entry struct {
	facts              string
	xattrs, xattrBytes int
}

// tree has entries by their path below its top.
type tree map[string]entry

func readTree(top string) (tree, error) {
	t := tree{}
	return t, reach(top, false, func(short string) error { return t.add("", short) })
}

func (t tree) add(key, at string) error {
	info, err := os.Lstat(at)
	if err != nil {
		return err
	}
	if t[key], err = readEntry(at, info); err != nil || !info.IsDir() {
		return err
	}
	dir, err := os.Open(at)
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := t.add(key+"/"+name, within(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func readEntry(at string, info os.FileInfo) (e entry, err error) {
	sum := sha256.New()
	if err := e.readXattrs(sum, at); err != nil {
		return e, err
	}
	s := info.Sys().(*syscall.Stat_t)
	e.facts = fmt.Sprintf("%s %d:%d, attributes %.4x", info.Mode(), s.Uid, s.Gid, sum.Sum(nil))
	switch {
	case info.IsDir():
		return e, nil
	case info.Mode().IsRegular():
		err = readEnd(sum, at, s.Size)
	default:
		var target string
		target, err = os.Readlink(at)
		io.WriteString(sum, target)
	}
	e.facts += fmt.Sprintf(", %d bytes %.4x, %d names, mtime %d", s.Size, sum.Sum(nil), s.Nlink, s.Mtim)
	return e, err
}

// readEnd reads all of a file, but only the end of a huge one.
func readEnd(to io.Writer, at string, size int64) error {
	f, err := os.Open(at)
	if err != nil {
		return err
	}
	defer f.Close()
	length := min(size, 8<<20)
	_, err = io.Copy(to, io.NewSectionReader(f, size-length, length))
	return err
}

func (e *entry) readXattrs(to io.Writer, at string) error {
	buf := make([]byte, 64<<10)
	n, err := unix.Llistxattr(at, buf)
	if err != nil || n == 0 {
		return err
	}
	for _, name := range slices.Sorted(strings.SplitSeq(string(buf[:n-1]), "\x00")) {
		n, err := unix.Lgetxattr(at, name, buf)
		if err != nil {
			return err
		}
		fmt.Fprintf(to, "%q %d %s", name, n, buf[:n])
		e.xattrs++
		e.xattrBytes += xattrOverhead + len(name) + n
	}
	return nil
}

// differs returns the first difference, or nil.
func (t tree) differs(want tree) error {
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if t[key] != want[key] {
			return fmt.Errorf("%q is %q, want %q", brief(key), t[key].facts, want[key].facts)
		}
	}
	if len(t) != len(want) {
		return fmt.Errorf("%d files and directories, want %d", len(t), len(want))
	}
	return nil
}

// brief leaves out the middle of a long text.
func brief(text string) string {
	const head, tail = 60, 200
	if len(text) <= head+tail {
		return text
	}
	return fmt.Sprintf("%s[%d bytes]%s", text[:head], len(text)-head-tail, text[len(text)-tail:])
}
