package proc

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// FD returns a path to the file that p has open under a descriptor.
func (p Process) FD(fd int) string { return p.path("fd/" + strconv.Itoa(fd)) }

// Files yields p's descriptors with their paths, as p sees them. A path that cannot be read is "".
// It yields nothing if p has ended, or may not be inspected.
func (p Process) Files() iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		fds, _ := numbered(p.path("fd"))
		dir, err := unix.Open(p.path("fd"), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			return
		}
		defer unix.Close(dir)
		var link [unix.PathMax]byte
		for _, fd := range fds {
			n, err := unix.Readlinkat(dir, strconv.Itoa(fd), link[:])
			// EACCES: a security module hides the whole process.
			if err == unix.EACCES || !yield(fd, string(link[:max(n, 0)])) {
				return
			}
		}
	}
}

func (p Process) info(fd int) string { return p.path("fdinfo/" + strconv.Itoa(fd)) }

// MountOf returns the Mount.ID of a descriptor of p, and whether that is open for writing.
func (p Process) MountOf(fd int) (mount int, writes bool, _ error) {
	raw, err := os.ReadFile(p.info(fd))
	f := Fields(raw)
	return int(f.Number("mnt_id", 10)), int(f.Number("flags", 8))&(os.O_WRONLY|os.O_RDWR) != 0, err
}

// Inodes returns the mount IDs of the inodes that p has open. It is nil before Linux 5.14, or
// without the right to trace p.
func (p Process) Inodes() map[uint64][]int {
	fds, err := numbered(p.path("fdinfo"))
	if err != nil {
		return nil
	}
	all := map[uint64][]int{}
	for _, fd := range fds {
		raw, err := os.ReadFile(p.info(fd))
		switch f := Fields(raw); {
		case errors.Is(err, fs.ErrNotExist): // closed meanwhile
		case f.Text("ino") == "":
			return nil
		default:
			ino := f.Number("ino", 10)
			all[ino] = append(all[ino], int(f.Number("mnt_id", 10)))
		}
	}
	return all
}

// Watch is an inotify watch.
type Watch struct {
	Device, Ino uint64
	Mask        uint32
}

// Watches yields p's inotify watches.
func (p Process) Watches() iter.Seq[Watch] {
	return func(yield func(Watch) bool) {
		for fd, path := range p.Files() {
			if path == "anon_inode:inotify" && !p.watchesOf(fd, yield) {
				return
			}
		}
	}
}

// watchesOf reads lines such as "inotify wd:1 ino:2a sdev:34 mask:3ce ignored_mask:0 ...".
func (p Process) watchesOf(fd int, yield func(Watch) bool) (more bool) {
	info, err := os.Open(p.info(fd))
	if err != nil {
		return true
	}
	defer info.Close()
	for lines := bufio.NewScanner(info); lines.Scan(); {
		field := func(key string) uint64 {
			_, rest, _ := bytes.Cut(lines.Bytes(), []byte(key))
			text, _, _ := bytes.Cut(rest, []byte(" "))
			n, _ := strconv.ParseUint(string(text), 16, 64) // 0 is no device, inode or mask
			return n
		}
		if ino := field(" ino:"); ino != 0 && !yield(Watch{field(" sdev:"), ino, uint32(field(" mask:"))}) {
			return false
		}
	}
	return true
}

// Listeners returns the sockets that listen on a TCP port, by the paths that Files gives them.
func Listeners(port uint16) (map[string]netip.AddrPort, error) {
	sockets, err := Sockets("tcp")
	if err != nil {
		return nil, err
	}
	all := map[string]netip.AddrPort{}
	for _, s := range sockets {
		if s.Listens && s.Local.Port() == port {
			all[s.Name] = s.Local
		}
	}
	return all, nil
}

// parseHexAddress reads "0100007F:1F90": groups of four bytes in the machine's order, then the
// port.
func parseHexAddress(text string) (netip.AddrPort, error) {
	host, port, ok := strings.Cut(text, ":")
	raw, err := hex.DecodeString(host)
	if !ok || err != nil || len(raw) != 4 && len(raw) != 16 {
		return netip.AddrPort{}, fmt.Errorf("address %q is not understood", text)
	}
	for i := 0; i < len(raw); i += 4 {
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	number, err := strconv.ParseUint(port, 16, 16)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("port of %q: %w", text, err)
	}
	addr, _ := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(addr.Unmap(), uint16(number)), nil
}
