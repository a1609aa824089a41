package dav

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/webdav"
	"golang.org/x/sys/unix"
)

// pieceSize is what is written at once: a file system that is reached over a network does not like
// less. Beyond roomy requests at a time uploads get by with smallPiece, or they would fill a small
// machine.
const (
	pieceSize  = 1 << 20
	smallPiece = 64 << 10
	roomy      = 32
)

// beside is a name of our own in the directory of name.
func beside(name, prefix string) string {
	dir, _ := path.Split(name)
	return dir + prefix + strings.ToLower(rand.Text())
}

// holder is the directory of name. Names with symlinks in them must not be cleaned: what is above a
// symlink is not above what it leads to.
func holder(name string) string {
	dir, _ := path.Split(name)
	return cmp.Or(dir, ".")
}

// upload is a file that is written beside its name, and takes it when it is whole (V1).
type upload struct {
	t    *tree
	name string
	temp string
	f    *os.File
	old  fs.FileInfo // what has the name now; nil if nothing has

	ended bool
	err   error // of what came, or of the end
}

// create begins an upload. A symlink keeps its place: what it leads to is written.
func (t *tree) create(name string, perm os.FileMode) (*upload, error) {
	if err := t.step(); err != nil {
		return nil, err
	}
	for range maxLinks {
		to, err := t.root.Readlink(name)
		if err != nil || path.IsAbs(to) {
			break
		}
		dir, _ := path.Split(name)
		name = dir + to
	}
	if own(name) {
		return nil, fs.ErrPermission
	}
	old, err := t.root.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		old = nil
	case err != nil:
		return nil, err
	case !old.Mode().IsRegular():
		return nil, &fs.PathError{Op: "create", Path: name, Err: syscall.EISDIR}
	}
	if err := t.room(t.r.ContentLength); err != nil {
		return nil, err
	}
	if old != nil {
		perm = old.Mode().Perm() // who may not read the file may not read it while it comes either
	}
	u := &upload{t: t, name: name, temp: beside(name, ownPrefix), old: old}
	if u.f, err = t.root.OpenFile(u.temp, os.O_RDWR|os.O_CREATE|os.O_EXCL, perm); err != nil {
		return nil, err
	}
	return u, nil
}

// maxLinks is how many symlinks may lead to a file.
const maxLinks = 40

// room refuses at once what will not fit, so that nobody waits an hour to hear it.
func (t *tree) room(size int64) error {
	if t.r.Method != http.MethodPut {
		return nil
	}
	if size < 0 { // macOS sends pieces, and says so beside
		size, _ = strconv.ParseInt(t.r.Header.Get("X-Expected-Entity-Length"), 10, 64)
	}
	if size < pieceSize {
		return nil // the write itself will tell
	}
	s, err := t.spaceLeft()
	if err == nil && uint64(size) > s.free {
		return &fs.PathError{Op: "create", Path: t.name, Err: syscall.ENOSPC}
	}
	return nil
}

// ReadFrom takes all of r, one piece of memory at a time (V5).
func (u *upload) ReadFrom(r io.Reader) (total int64, err error) {
	defer func() { u.err = err }()
	if n, ok := r.(*node); ok { // a copy: the system may do it without moving bytes
		if err := n.open(); err != nil {
			return 0, err
		}
		return u.copy(n.f)
	}
	known := u.t.r.ContentLength
	var buf []byte
	switch {
	case known >= 0 && known < smallPiece:
		buf = make([]byte, known+1) // the end is seen with the last byte
	case len(u.t.dir.places) > roomy:
		buf = make([]byte, smallPiece)
	default:
		pooled := u.t.dir.pieces.Get().(*[]byte)
		defer u.t.dir.pieces.Put(pooled)
		buf = *pooled
	}
	for {
		n, rerr := fill(r, buf)
		if rerr != nil && rerr != io.EOF {
			return total, &Failure{0, rerr}
		}
		if n > 0 {
			began := time.Now()
			if _, err := u.f.Write(buf[:n]); err != nil {
				return total, err
			}
			total += int64(n)
			if err := u.hopeless(time.Since(began), total); err != nil {
				return total, err
			}
		}
		if rerr == io.EOF && known >= 0 && total != known { // HTTP/3 does not tell
			return total, &Failure{0, io.ErrUnexpectedEOF}
		}
		if rerr == io.EOF {
			return total, nil
		}
	}
}

// slowWrite is how long a piece takes that waits for room, and seldom another one.
const slowWrite = time.Second

// hopeless refuses an upload of unknown length to a colony that is nearly full: there each piece
// waits for its share of what is left, so that the system's own word comes after minutes. It is
// over when less is left than the upload has taken already.
func (u *upload) hopeless(took time.Duration, total int64) error {
	if took < slowWrite || u.t.r.ContentLength >= 0 {
		return nil
	}
	u.t.space = nil // as it is now
	s, err := u.t.spaceLeft()
	if err != nil || s.free >= uint64(total) {
		return err
	}
	return &fs.PathError{Op: "write", Path: u.name, Err: syscall.ENOSPC}
}

// fill is io.ReadFull that tells an end from a body that was broken off.
func fill(r io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = r.Read(p[n:])
		n += m
	}
	return n, err
}

// copyPiece is how much is copied before the request is asked whether it still wants it.
const copyPiece = 64 << 20

func (u *upload) copy(from *os.File) (total int64, err error) {
	for {
		if err := u.t.step(); err != nil {
			return total, err
		}
		n, err := u.f.ReadFrom(&io.LimitedReader{R: from, N: copyPiece})
		total += n
		if err != nil || n == 0 {
			return total, err
		}
	}
}

// Stat ends the upload: what it answers is what has the name now.
func (u *upload) Stat() (os.FileInfo, error) {
	if err := u.end(); err != nil {
		return nil, err
	}
	i, err := u.f.Stat()
	if err != nil {
		return nil, err
	}
	return info{i}, nil
}

// Close ends the upload if Stat has not.
func (u *upload) Close() error {
	err := u.end()
	return errors.Join(err, u.f.Close())
}

func (u *upload) end() error {
	if u.ended {
		return u.err
	}
	u.ended = true
	if u.err == nil {
		u.err = u.finish()
	}
	if u.err != nil || u.t.r.Method == "LOCK" {
		u.t.root.Remove(u.temp) // if it stays, a listing takes it away tomorrow
		return u.err
	}
	u.t.replaced = u.t.replaced || u.old != nil
	return nil
}

// latestTime is the last second of the year 2200: what is later, or no number, is no time of a
// file.
const latestTime = 7_289_654_399

// finish gives the file its name.
func (u *upload) finish() error {
	if err := u.inherit(); err != nil {
		return err
	}
	// ownCloud's way to keep a file's time; rclone and others speak it.
	if at, err := strconv.ParseFloat(u.t.r.Header.Get("X-OC-Mtime"), 64); err == nil && at >= 0 && at < latestTime && u.t.r.Method == http.MethodPut {
		if err := u.t.root.Chtimes(u.temp, time.Time{}, time.Unix(0, int64(at*1e9))); err != nil {
			return err
		}
		u.t.stamped = true
	}
	if err := u.f.Sync(); err != nil {
		return err
	}
	// It may have taken an hour: nobody may want it any more, or somebody else has written it
	// meanwhile.
	if err := u.t.step(); err != nil {
		return err
	}
	if err := u.t.conditions(); err != nil {
		return err
	}
	name := u.t.root.Rename
	if u.t.r.Method == "LOCK" { // it makes a file where there is none, and must not empty one that has come meanwhile
		name = u.t.root.Link
	}
	if err := name(u.temp, u.name); err != nil {
		return err
	}
	dir, err := u.t.root.Open(holder(u.name))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) {
		return err
	}
	return nil
}

// inherit gives the file owner, mode and attributes of the one that it replaces, and a new one the
// owner of its directory.
func (u *upload) inherit() error {
	if u.old == nil {
		return u.t.adopt(u.temp)
	}
	s := u.old.Sys().(*syscall.Stat_t)
	if err := u.t.give(u.temp, int(s.Uid), int(s.Gid)); err != nil {
		return err
	}
	if err := u.f.Chmod(u.old.Mode().Perm()); err != nil { // without setuid, as any write takes it away
		return err
	}
	old, err := u.t.root.Open(u.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // somebody has removed it while the new one came
	}
	if err != nil {
		return err
	}
	defer old.Close()
	return copyAttributes(u.f, old)
}

// adopt gives what was just made to whom the directory belongs: the people who work there otherwise
// cannot use it.
func (t *tree) adopt(name string) error {
	above, err := t.root.Stat(holder(name))
	if err != nil {
		return err
	}
	s := above.Sys().(*syscall.Stat_t)
	return t.give(name, int(s.Uid), int(s.Gid))
}

// give changes the owner as far as this process may.
func (t *tree) give(name string, uid, gid int) error {
	if uid == os.Geteuid() && gid == os.Getegid() {
		return nil
	}
	if err := t.root.Lchown(name, uid, gid); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// copyAttributes copies extended attributes of users, and the ACL.
func copyAttributes(to, from *os.File) error {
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
		if !strings.HasPrefix(name, "user.") && name != "system.posix_acl_access" {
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

// Others have no use here.
func (u *upload) Read([]byte) (int, error)           { return 0, fs.ErrInvalid }
func (u *upload) Seek(int64, int) (int64, error)     { return 0, fs.ErrInvalid }
func (u *upload) Readdir(int) ([]os.FileInfo, error) { return nil, fs.ErrInvalid }

// Write takes a piece of what ReadFrom does not get.
func (u *upload) Write(p []byte) (n int, err error) {
	n, err = u.f.Write(p)
	if err != nil {
		u.err = err
	}
	return n, err
}

var (
	_ webdav.File            = (*upload)(nil)
	_ webdav.DeadPropsHolder = (*upload)(nil)
)
