package served

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/door"
)

// ErrChanged says that a file was written to while it was read.
var ErrChanged = errors.New("the file changed during the download; fetch it again")

// Steady returns a reader of one version of f. Its reads fail with ErrChanged once size or mtime
// differ from opened. Renaming, replacing or deleting the file changes neither. If opened comes
// from door.Stat, a file on a colony may also grow.
func Steady(f *os.File, opened fs.FileInfo) io.ReaderAt { return steady{f, opened} }

type steady struct {
	f      *os.File
	opened fs.FileInfo
}

// ReadAt looks after it has read: a write sets the time before it changes the bytes.
func (s steady) ReadAt(p []byte, at int64) (int, error) {
	n, err := s.f.ReadAt(p, at)
	if err != nil && err != io.EOF {
		return 0, err
	}
	if err := Unchanged(s.f, s.opened); err != nil {
		return 0, err
	}
	return n, err
}

// Unchanged fails with ErrChanged if f has another size or mtime than opened, unless it has only
// grown: see Steady.
func Unchanged(f *os.File, opened fs.FileInfo) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	// fstat also wants atime, for which FUSE would ask the daemon after each read.
	var now unix.Statx_t
	closed := raw.Control(func(fd uintptr) {
		err = Call("statx", f.Name(), func() error {
			return unix.Statx(int(fd), "", unix.AT_EMPTY_PATH, unix.STATX_SIZE|unix.STATX_MTIME, &now)
		})
	})
	if err := errors.Join(closed, err); err != nil {
		return err
	}
	size, mtime := int64(now.Size), time.Unix(now.Mtime.Sec, int64(now.Mtime.Nsec))
	if size == opened.Size() && mtime.Equal(opened.ModTime()) || door.OnlyGrown(f, opened, door.State{Size: size, Mtime: mtime.UnixNano()}) {
		return nil
	}
	return ErrChanged
}

// Send is http.ServeContent for one version of f. If a read fails, it ends the handler with
// http.ErrAbortHandler: a compressed response has no length and would look complete.
func Send(w http.ResponseWriter, r *http.Request, f *os.File, opened fs.FileInfo) {
	source := &watched{ReaderAt: Steady(f, opened)}
	http.ServeContent(w, r, "", opened.ModTime(), io.NewSectionReader(source, 0, opened.Size()))
	if source.failed.Load() {
		panic(http.ErrAbortHandler)
	}
}

// watched notes a failed read. ServeContent reads several ranges in a goroutine of its own.
type watched struct {
	io.ReaderAt
	failed atomic.Bool
}

func (w *watched) ReadAt(p []byte, at int64) (int, error) {
	n, err := w.ReaderAt.ReadAt(p, at)
	if err != nil && err != io.EOF {
		w.failed.Store(true)
	}
	return n, err
}
