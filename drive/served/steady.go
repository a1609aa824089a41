package served

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
)

// ErrChanged says that a file was written to while it was read.
var ErrChanged = errors.New("the file changed during the download; fetch it again")

// Steady returns a reader of one version of f. Its reads fail with ErrChanged once size or mtime
// differ from opened. Renaming, replacing or deleting the file changes neither. If opened comes
// from door.Stat, a file on a colony may also grow.
func Steady(f *os.File, opened fs.FileInfo) io.ReaderAt { return &steady{f: f, opened: opened} }

// growingRead is how much is read at once of a file that grows. Each check of such a file may wait
// for the machine that writes it.
const growingRead = 1 << 20

// growingBuffers bounds the memory for that. A place is free again when its buffer is collected.
var growingBuffers = make(chan struct{}, 32)

type steady struct {
	f      *os.File
	opened fs.FileInfo
	grows  atomic.Bool

	mu      sync.Mutex // guards the rest
	ahead   []byte     // checked bytes of a file that grows
	aheadAt int64
}

func (s *steady) ReadAt(p []byte, at int64) (int, error) {
	end := at + int64(len(p))
	if !s.grows.Load() || len(p) >= growingRead || end > s.opened.Size() {
		return s.readChecked(p, at)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ahead == nil {
		select {
		case growingBuffers <- struct{}{}:
			s.ahead = make([]byte, 0, growingRead)
			runtime.AddCleanup(s, func(places chan struct{}) { <-places }, growingBuffers)
		default:
			return s.readChecked(p, at)
		}
	}
	if at < s.aheadAt || end > s.aheadAt+int64(len(s.ahead)) {
		n, err := s.readChecked(s.ahead[:min(growingRead, s.opened.Size()-at)], at)
		s.ahead, s.aheadAt = s.ahead[:n], at
		if n < len(p) {
			return 0, err
		}
	}
	return copy(p, s.ahead[at-s.aheadAt:]), nil
}

// readChecked looks after it has read: a write sets the time before it changes the bytes.
func (s *steady) readChecked(p []byte, at int64) (int, error) {
	n, readErr := s.f.ReadAt(p, at)
	if readErr != nil && readErr != io.EOF {
		return 0, readErr
	}
	grown, err := compare(s.f, s.opened)
	if err != nil {
		return 0, err
	}
	s.grows.Store(grown)
	return n, readErr
}

// compare fails with ErrChanged if f has another size or mtime than opened, unless it has only
// grown. It reports whether it has.
func compare(f *os.File, opened fs.FileInfo) (grown bool, err error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return false, err
	}
	// fstat also wants atime, for which FUSE would ask the daemon after each read.
	var now unix.Statx_t
	closed := raw.Control(func(fd uintptr) {
		err = Call("statx", f.Name(), func() error {
			return unix.Statx(int(fd), "", unix.AT_EMPTY_PATH, unix.STATX_SIZE|unix.STATX_MTIME, &now)
		})
	})
	if err := errors.Join(closed, err); err != nil {
		return false, err
	}
	size, mtime := int64(now.Size), time.Unix(now.Mtime.Sec, int64(now.Mtime.Nsec))
	if size == opened.Size() && mtime.Equal(opened.ModTime()) {
		return false, nil
	}
	if !door.OnlyGrown(f, opened, door.State{Size: size, Mtime: mtime.UnixNano()}) {
		return false, ErrChanged
	}
	return true, nil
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
