package webdav

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// upload is a file that is written beside its name, and takes it when it is whole (V1).
type upload struct {
	t    *tree
	name string
	f    *served.StagedFile
	old  fs.FileInfo // what has the name now; nil if nothing has

	stopBeat func()
	written  int64
	ended    bool
	err      error // of what came, or of the end
}

// create begins an upload. A symlink keeps its place: what it leads to is written.
func (t *tree) create(name string, perm os.FileMode) (*upload, error) {
	if err := t.Step(); err != nil {
		return nil, err
	}
	name, err := t.root.Resolve(name)
	if err != nil {
		return nil, err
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
	if old != nil {
		perm = old.Mode().Perm() // who may not read the file may not read it while it comes either
	}
	u := &upload{t: t, name: name, old: old}
	u.f, err = served.CreateStaged(t.root, served.Beside(name, t.tempPrefix()), perm)
	if err != nil {
		return nil, err
	}
	u.stopBeat = t.root.KeepAlive(t.r.Context(), u.f.Temp)
	if err := t.root.Prepare(u.f.File, t.expected(), old); err != nil {
		u.err = err
		return nil, u.Close()
	}
	return u, nil
}

// tempPrefix lets a colony store a plain PUT in one commit. A condition must hold until the rename
// is durable, so the rename of any other upload waits for the leader.
func (t *tree) tempPrefix() string {
	h := t.r.Header
	namesETag := strings.Contains(h.Get("If"), "[")
	if t.r.Method != http.MethodPut || namesETag || len(h.Values("If-Match"))+len(h.Values("If-None-Match")) > 0 {
		return access.StreamPrefix
	}
	return access.StreamPutPrefix
}

// expected returns the size of what is uploaded, -1 if unknown.
func (t *tree) expected() int64 {
	if t.r.Method != http.MethodPut {
		return -1
	}
	// macOS sends pieces, and says the size beside.
	if size, err := strconv.ParseInt(t.r.Header.Get("X-Expected-Entity-Length"), 10, 64); err == nil && t.r.ContentLength < 0 {
		return size
	}
	return t.r.ContentLength
}

// ReadFrom takes all of r, one piece of memory at a time (V5).
func (u *upload) ReadFrom(r io.Reader) (total int64, err error) {
	defer func() { u.err = err }()
	if n, ok := r.(*node); ok { // a copy: the system may do it without moving bytes
		if err := n.open(); err != nil {
			return 0, err
		}
		return u.t.Copy(u.f.File, n.f, math.MaxInt64)
	}
	total, err = u.t.Receive(u, r, u.t.r.ContentLength)
	if broken, ok := err.(served.BodyError); ok {
		err = &Failure{0, broken.Unwrap()}
	}
	return total, err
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
	defer u.stopBeat()
	if u.err == nil {
		u.err = u.finish()
	}
	if u.err != nil || u.t.r.Method == "LOCK" {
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
	if err := u.t.root.Staging().Inherit(u.f.File, u.f.Temp, u.name, u.old); err != nil {
		return err
	}
	// ownCloud's way to keep a file's time; rclone and others speak it.
	if at, err := strconv.ParseFloat(u.t.r.Header.Get("X-OC-Mtime"), 64); err == nil && at >= 0 && at < latestTime && u.t.r.Method == http.MethodPut {
		if err := u.f.SetModTime(time.Unix(0, int64(at*1e9))); err != nil {
			return err
		}
		u.t.stamped = true
	}
	return u.f.Publish(u.takeName)
}

func (u *upload) takeName(whole served.StoreWhole) error {
	// It may have taken an hour: nobody may want it any more, or somebody else has written it
	// meanwhile.
	if err := u.t.Step(); err != nil {
		return err
	}
	if err := u.t.conditions(); err != nil {
		return err
	}
	if u.t.r.Method == "LOCK" { // it makes a file where there is none, and must not empty one that has come meanwhile
		return whole.Link(u.name)
	}
	return whole.Replace(u.name)
}

// Others have no use here.
func (u *upload) Read([]byte) (int, error)           { return 0, fs.ErrInvalid }
func (u *upload) Seek(int64, int) (int64, error)     { return 0, fs.ErrInvalid }
func (u *upload) Readdir(int) ([]os.FileInfo, error) { return nil, fs.ErrInvalid }

// Write takes a piece.
func (u *upload) Write(p []byte) (n int, err error) {
	began := time.Now()
	n, err = u.f.Write(p)
	u.written += int64(n)
	if err == nil {
		err = u.hopeless(time.Since(began), u.written)
	}
	if err != nil {
		u.err = err
	}
	return n, err
}

var (
	_ webdav.File            = (*upload)(nil)
	_ webdav.DeadPropsHolder = (*upload)(nil)
)
