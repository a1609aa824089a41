package door

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta/record"
)

// Stage keeps the first size bytes of a new, empty file out of its quota until the file gets a name
// that is no scratch name (see record.Scratch). That rename is charged, less the file that it
// replaces, and may fail with EDQUOT. A rename of its directory does not end that. Stage does
// nothing outside a colony, if the quota has too many staged bytes already, or unless the file
// belongs to root or to the daemon's user.
func Stage(f *os.File, size int64) error {
	if size <= 0 {
		return nil
	}
	_, err := ask("setxattr", f, func(fd int) (int, error) {
		// With XATTR_REPLACE, other file systems store nothing.
		return 0, unix.Fsetxattr(fd, record.XattrStage, strconv.AppendInt(nil, min(size, record.MaxCharge-1), 10), unix.XATTR_REPLACE)
	})
	if errors.Is(err, unix.EACCES) { // its mode is that of a read-only file
		return nil
	}
	return err
}

// PutPrefix begins the name of a new file that is synced after its rename. On a colony, neither its
// creation nor that rename waits for the leader.
const PutPrefix = record.PutPrefix

// Upload stores the bytes of such a file. If ordered is set, the file needs no sync before its
// rename, and its directory none after it.
func Upload(f *os.File) (ordered bool, err error) {
	value, err := get(f, record.XattrUpload)
	if errors.Is(err, unix.EACCES) { // its mode forbids reading
		return false, nil
	}
	return value != "", err
}

// Batch runs work on one thread, whose removals meanwhile do not wait for a colony's leader. The
// caller must sync their directories afterwards. dir is any directory of the file system.
func Batch(dir *os.File, work func()) { batch(dir, record.XattrBatch, work) }

// BatchNames is Batch for all changes of names: also renames, new directories and exclusive
// creates. None of them may serve as a lock.
func BatchNames(dir *os.File, work func()) { batch(dir, record.XattrBatchNames, work) }

// Hold has a colony take the leases for changes of a few names in a directory, and of those that
// follow them in a listing. It only saves time, so it reports nothing. dir may be open with O_PATH.
func Hold(dir *os.File, names ...string) {
	_ = unix.Setxattr(proc.Self.FD(int(dir.Fd())), record.XattrHold, []byte(strings.Join(names, "/")), unix.XATTR_REPLACE)
	runtime.KeepAlive(dir)
}

func batch(dir *os.File, request string, work func()) {
	runtime.LockOSThread()
	begun, _ := get(dir, request) // after an error each change waits
	work()
	if begun != "" {
		if _, err := get(dir, record.XattrBatchEnd); err != nil {
			return // no other goroutine may get this thread
		}
	}
	runtime.UnlockOSThread()
}

// ExpiringPrefix returns a new beginning for the names under which objects wait while they expire.
// A colony's trash takes it off again.
func ExpiringPrefix() string { return record.ExpiringPrefix + rand.Text()[:record.ExpiringToken] + "-" }

// Expiring takes such a prefix off a name.
func Expiring(name string) (was string, ok bool) { return record.Expiring(name) }

// Configured reports whether a directory has a quota, a policy or a trash time of its own.
func Configured(dir *os.File) (bool, error) {
	value, err := get(dir, record.XattrConfigured)
	return value != "", err
}

// get reads an attribute that the colony answers; "" if there is none. f may be open with O_PATH,
// which saves a directory two requests.
func get(f *os.File, name string) (string, error) {
	value := make([]byte, unix.PathMax)
	n, err := ask("getxattr", f, func(fd int) (int, error) {
		n, err := unix.Fgetxattr(fd, name, value)
		if err == unix.EBADF && fd >= 0 {
			return unix.Getxattr(proc.Self.FD(fd), name, value)
		}
		return n, err
	})
	return string(value[:n]), err
}

// ask makes a call on an extended attribute. That there is none is no error.
func ask(op string, f *os.File, call func(fd int) (int, error)) (int, error) {
	for {
		switch n, err := call(int(f.Fd())); err {
		case nil:
			return n, nil
		case unix.ENODATA, unix.ENOTSUP:
			return 0, nil
		case unix.EINTR:
		default:
			return 0, &fs.PathError{Op: op, Path: f.Name(), Err: err}
		}
	}
}
