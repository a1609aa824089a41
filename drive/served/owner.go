package served

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/honeyant/honeyant/drive/access"
)

// S3Record is the extended attribute that describes one content of a file to S3 clients.
const S3Record = access.S3Record

// Inherit prepares f, now called temp, to take the place of name. It gets the owner, mode and
// attributes of the file that it replaces, or the owner of its directory if replaced is nil.
func Inherit(root *os.Root, f *os.File, temp, name string, replaced fs.FileInfo) error {
	if replaced == nil {
		return Adopt(root, temp)
	}
	s := replaced.Sys().(*syscall.Stat_t)
	if err := give(root, temp, int(s.Uid), int(s.Gid)); err != nil {
		return err
	}
	if err := f.Chmod(replaced.Mode().Perm()); err != nil { // without setuid, as any write takes it away
		return err
	}
	old, err := root.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // somebody has removed it while the new one came
	}
	if err != nil {
		return err
	}
	defer old.Close()
	return access.CopyAttributes(f, old)
}

// Adopt gives a new file to the owner of its directory, who could not use it otherwise.
func Adopt(root *os.Root, name string) error {
	above, err := root.Stat(Parent(name))
	if err != nil {
		return err
	}
	s := above.Sys().(*syscall.Stat_t)
	return give(root, name, int(s.Uid), int(s.Gid))
}

// give changes the owner as far as this process may.
func give(root *os.Root, name string, uid, gid int) error {
	if uid == os.Geteuid() && gid == os.Getegid() {
		return nil
	}
	if err := root.Lchown(name, uid, gid); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}
