package access

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta/record"
)

// S3Record is the extended attribute that describes one content of a file to S3 clients.
const S3Record = "user.honeyant.s3"

// Prepare readies the empty file f for size bytes, -1 if unknown, and refuses what will not fit. If
// f is to replace a file, it needs no room in the quota for as much as that has.
func (v *View) Prepare(f *os.File, size int64, replaced fs.FileInfo) error {
	var staged int64
	if replaced != nil {
		if staged = replaced.Size(); size >= 0 {
			staged = min(staged, size)
		}
	}
	if err := door.Stage(f, staged); err != nil {
		return err
	}
	return v.CheckRoom(f, size, staged)
}

// Inherit prepares f, now called temp, to take the place of name. It gets the owner, mode and
// attributes of the file that it replaces, or the owner of its directory if replaced is nil.
func (v *View) Inherit(f *os.File, temp, name string, replaced fs.FileInfo) error {
	if replaced == nil {
		return v.Adopt(temp)
	}
	s := replaced.Sys().(*syscall.Stat_t)
	if err := v.at("chown", temp, write, false, func(p place) error { return give(p, s.Uid, s.Gid) }); err != nil {
		return err
	}
	if err := f.Chmod(replaced.Mode().Perm()); err != nil { // without setuid, as any write takes it away
		return err
	}
	old, err := v.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // somebody has removed it while the new one came
	}
	if err != nil {
		return err
	}
	defer old.Close()
	return CopyAttributes(f, old)
}

// Adopt gives a new file to the owner of its directory, who could not use it otherwise.
func (v *View) Adopt(name string) error { return v.at("chown", name, write, false, adopt) }

func adopt(p place) error {
	var above unix.Stat_t
	if err := fsutil.RetryEINTR(func() error { return unix.Fstat(p.dir, &above) }); err != nil {
		return err
	}
	return give(p, above.Uid, above.Gid)
}

// give changes the owner as far as this process may.
func give(p place, uid, gid uint32) error {
	if int(uid) == os.Geteuid() && int(gid) == os.Getegid() {
		return nil
	}
	err := fsutil.RetryEINTR(func() error { return unix.Fchownat(p.dir, p.name, int(uid), int(gid), unix.AT_SYMLINK_NOFOLLOW) })
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}

// CopyAttributes copies extended attributes of users, and the ACL.
func CopyAttributes(to, from *os.File) error {
	names := make([]byte, 64<<10)
	n, err := unix.Flistxattr(int(from.Fd()), names)
	if errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	if err != nil {
		return &fs.PathError{Op: "listxattr", Path: from.Name(), Err: err}
	}
	value := make([]byte, 64<<10)
	for name := range strings.SplitSeq(string(names[:n]), "\x00") {
		if name == S3Record || record.OwnXattr(name) || !strings.HasPrefix(name, "user.") && name != "system.posix_acl_access" {
			continue
		}
		n, err := unix.Fgetxattr(int(from.Fd()), name, value)
		if err == nil {
			err = unix.Fsetxattr(int(to.Fd()), name, value[:n], 0)
		}
		if err != nil && !errors.Is(err, unix.ENODATA) {
			return &fs.PathError{Op: "setxattr", Path: to.Name(), Err: err}
		}
	}
	return nil
}
