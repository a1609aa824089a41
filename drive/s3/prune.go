package s3

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// prune removes a directory and its parents while they are empty, implied and plain. It returns
// the first that stays, or "." and whether all were removed. It walks the path once.
func prune(in *access.View, name string) (stays string, removed bool) {
	first, rest, deeper := strings.Cut(name, "/")
	if name == "." {
		return ".", false
	}
	if deeper {
		below, err := in.Sub(first)
		if pruned(err) || errors.Is(err, syscall.ENOTDIR) {
			return ".", false
		}
		if err != nil {
			return name, false
		}
		defer below.Close()
		if stays, removed := prune(below, rest); !removed || stays != "." {
			return path.Join(first, stays), removed
		}
	}
	dir, err := openDirectory(in, first)
	if err != nil {
		return first, false
	}
	defer dir.Close()
	if !dir.Implied || !isEmpty(dir.File) || checkPlain(in, dir.File) != nil || in.Rmdir(first) != nil {
		return first, false
	}
	return ".", true
}

// isEmpty spares most deletions the questions of checkPlain, which go to a colony's leader. It asks
// for a few entries only, since package os would have a mount list hundreds for each deletion.
func isEmpty(dir *os.File) bool {
	var entries [2 * unix.NAME_MAX]byte // any one entry fits
	for {
		var n int
		err := served.Call("readdir", dir.Name(), func() (err error) {
			n, err = unix.ReadDirent(int(dir.Fd()), entries[:])
			return err
		})
		if err != nil || n == 0 {
			return err == nil
		}
		if _, names, _ := unix.ParseDirent(entries[:n], 1, nil); names > 0 { // it skips "." and ".."
			return false
		}
	}
}

// tidy prunes a directory, and syncs the one that stays.
func (b bucketDir) tidy(name string) error {
	stays, _ := prune(b.root, name)
	return b.syncNearest(stays)
}

// syncNearest syncs a directory, or its nearest parent if another request has pruned it.
func (b bucketDir) syncNearest(name string) error {
	for {
		err := b.root.SyncDir(name)
		if name == "." || !pruned(err) && !served.Missing(err) {
			return err
		}
		name = path.Dir(name)
	}
}

var errNotPlain = errors.New("the directory has settings of its own")

// checkPlain fails unless dir would be the same if it were removed from in and made again.
func checkPlain(in *access.View, dir *os.File) error {
	parent, err := in.OpenDir(".")
	if err != nil {
		return err
	}
	defer parent.Close()
	info, err1 := dir.Stat()
	above, err2 := parent.Stat()
	inherited, err3 := attribute(parent, "", "system.posix_acl_default")
	passedOn, err4 := attribute(dir, "", "system.posix_acl_default")
	acl, err5 := attribute(dir, "", "system.posix_acl_access")
	configured, err6 := door.Configured(dir)
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return err
	}
	perm, wantACL := fs.ModePerm&^umask(), inherited
	const minimalACL = 4 + 3*8 // a version, and entries for owner, group and others
	switch {
	case len(inherited) == minimalACL: // only the mode holds it
		perm, wantACL = fs.FileMode(inherited[6])<<6|fs.FileMode(inherited[14])<<3|fs.FileMode(inherited[22]), nil
	case inherited != nil: // the ACL holds the mode
		perm = info.Mode().Perm()
	}
	is, want := info.Sys().(*syscall.Stat_t), above.Sys().(*syscall.Stat_t)
	adopted := is.Uid == want.Uid && is.Gid == want.Gid || os.Geteuid() != 0 && int(is.Uid) == os.Geteuid()
	if configured || !adopted || info.Mode() != fs.ModeDir|perm|above.Mode()&fs.ModeSetgid || !bytes.Equal(passedOn, inherited) || !bytes.Equal(acl, wantACL) {
		return errNotPlain
	}
	return nil
}

// umask is read from /proc: the system call would change it for a moment.
var umask = sync.OnceValue(func() fs.FileMode {
	mask, err := strconv.ParseUint(proc.Self.Status().Text("Umask"), 8, 32)
	if err != nil {
		return 0o022
	}
	return fs.FileMode(mask)
})
