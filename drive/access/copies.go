// This file protects the hidden copy by which the drive restores a folder. The copy is open to no
// more users than its original, and the remains of a crash are removed after a day.

package access

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta/record"
)

// TreePrefix begins the name of a directory in which a copy is built.
const TreePrefix = TempPrefix + "tree-"

func abandonedTree(i fs.FileInfo, now time.Time) bool {
	changed := time.Unix(statOf(i).Ctim.Unix())
	return i.IsDir() && strings.HasPrefix(i.Name(), TreePrefix) && now.Sub(changed) > staleAfter
}

// CopyPermissions gives a new file or directory the owner, mode and attributes of another, but no
// setuid bit. Where the owner cannot be set, the copy is for this process's user alone.
func CopyPermissions(to, from *os.File) error {
	info, err := from.Stat()
	if err != nil {
		return err
	}
	mode := info.Mode() & fs.ModePerm
	if info.IsDir() {
		mode |= info.Mode() & (fs.ModeSetgid | fs.ModeSticky)
	}
	err = to.Chown(int(statOf(info).Uid), int(statOf(info).Gid))
	if errors.Is(err, fs.ErrPermission) {
		mode, err = mode&0o700, nil
	}
	if err != nil {
		return err
	}
	if err := dropACL(to); err != nil {
		return err
	}
	if err := CopyAttributes(to, from); err != nil {
		return err
	}
	return to.Chmod(mode)
}

// dropACL removes the ACL that a new file has got from its directory.
func dropACL(f *os.File) error {
	err := fsutil.RetryEINTR(func() error { return unix.Fremovexattr(int(f.Fd()), record.XattrAccess) })
	if err == nil || err == unix.ENODATA || err == unix.ENOTSUP {
		return nil
	}
	return &fs.PathError{Op: "removexattr", Path: f.Name(), Err: err}
}
