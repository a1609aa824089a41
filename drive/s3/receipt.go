package s3

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/honeyant/honeyant/drive/access"
)

// A key that may put rules may also delete every object. But whoever may write a bucket's directory
// on a mount can set rules too. A receipt tells the two apart. It is an attribute of the plan's
// file, which only the gateway's user can write.
const receiptName = access.S3Record + ".receipt"

// receiptFor names the bucket's inode too, so that a receipt is worthless in another bucket.
func (b bucketDir) receiptFor(rules []byte) ([]byte, error) {
	info, err := b.root.Stat(".")
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%d %x", info.Sys().(*syscall.Stat_t).Ino, sha256.Sum256(rules)), nil
}

// writeReceipt removes the receipt if rules is nil.
func (b bucketDir) writeReceipt(plan *os.File, rules []byte) (err error) {
	var receipt []byte
	if rules != nil {
		receipt, err = b.receiptFor(rules)
	}
	if err == nil {
		err = setAttribute(plan, receiptName, receipt)
	}
	if err != nil {
		return err
	}
	return plan.Sync()
}

// hasReceipt reports whether a gateway with at least the rights of this one has stored the rules.
func (b bucketDir) hasReceipt(plan *os.File, rules []byte) (bool, error) {
	info, err1 := plan.Stat()
	got, err2 := attribute(plan, "", receiptName)
	want, err3 := b.receiptFor(rules)
	if err := errors.Join(err1, err2, err3); err != nil {
		return false, err
	}
	file := info.Sys().(*syscall.Stat_t)
	trusted := (file.Uid == 0 || int(file.Uid) == os.Geteuid()) && file.Mode&0o022 == 0
	return trusted && bytes.Equal(got, want), nil
}

// writers says who may change a directory.
type writers struct {
	*syscall.Stat_t
	acl []byte
}

func writersOf(dir *os.File) (writers, error) {
	info, err := dir.Stat()
	if err != nil {
		return writers{}, err
	}
	acl, err := attribute(dir, "", "system.posix_acl_access")
	return writers{info.Sys().(*syscall.Stat_t), acl}, err
}

// shared reports whether others than the owner may write. The group's bits are the mask of an ACL.
func (w writers) shared() bool { return w.Mode&0o022 != 0 }

func (w writers) sticky() bool { return w.Mode&syscall.S_ISVTX != 0 }

// mayEmpty reports whether each of w may delete all files of dir. A more private directory counts
// as closed even to its owner, since w may have had more members when the rules were set.
func (w writers) mayEmpty(dir writers) bool {
	if dir.Uid != w.Uid || w.Mode&^dir.Mode&0o777 != 0 {
		return false
	}
	return !w.shared() || !dir.sticky() && dir.Gid == w.Gid && bytes.Equal(dir.acl, w.acl)
}
