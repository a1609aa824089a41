package served

import (
	"context"
	"io"
	"net/http"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/inflight"
)

// Work puts a request's waits for files under the deadlines file_read and file_write.
type Work struct {
	ctx  context.Context
	dir  *Dir
	gate *inflight.Gate // nil outside the gateway
}

// Work returns the clock of a request, paused.
func (d *Dir) Work(r *http.Request) Work {
	w := Work{ctx: r.Context(), dir: d}
	if req := inflight.From(w.ctx); req != nil {
		phase := inflight.FileWrite
		switch r.Method {
		case http.MethodGet, http.MethodHead, "PROPFIND":
			phase = inflight.FileRead
		}
		w.gate = req.Gate(phase, req.Abandon)
	}
	return w
}

// Resume says that the request waits for files from now on.
func (w Work) Resume() {
	if w.gate != nil {
		w.gate.Enter()
	}
}

// Pause says that the request waits for its client, or is done.
func (w Work) Pause() {
	if w.gate != nil {
		w.gate.Leave(0)
	}
}

// Step restarts the deadline during long work. An error means that the request has ended.
func (w Work) Step() error {
	w.Pause()
	w.Resume()
	return context.Cause(w.ctx)
}

// A mount is fastest with large writes, but many large buffers would fill a small machine.
const (
	largeBuffer = 1 << 20
	smallBuffer = 64 << 10
	fewRequests = 32
)

var buffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// BodyError is an error in reading from the client.
type BodyError struct{ error }

// Unwrap returns the cause.
func (e BodyError) Unwrap() error { return e.error }

// Receive copies a request's body of the given size, -1 if unknown. If it fails with a BodyError,
// what came before is written.
func (w Work) Receive(to io.Writer, body io.Reader, size int64) (total int64, err error) {
	var buf []byte
	switch {
	case size >= 0 && size < smallBuffer:
		buf = make([]byte, size+1) // the end is seen with the last byte
	case w.dir.Requests() > fewRequests:
		buf = make([]byte, smallBuffer)
	default:
		pooled := buffers.Get().(*[largeBuffer]byte)
		defer buffers.Put(pooled)
		buf = pooled[:]
	}
	for err == nil {
		var n int
		w.Pause()
		n, err = fill(body, buf)
		w.Resume()
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				return total, err
			}
			total += int64(n)
		}
	}
	switch {
	case err != io.EOF:
		return total, BodyError{err}
	case size >= 0 && total != size: // HTTP/3 does not check it
		return total, BodyError{io.ErrUnexpectedEOF}
	}
	return total, nil
}

// fill is io.ReadFull, but tells the end from a body that broke off.
func fill(r io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = r.Read(p[n:])
		n += m
	}
	return n, err
}

// copyStep is how much is copied under one deadline.
const copyStep = 64 << 20

// Copy copies up to limit bytes by copy_file_range, which shares the extents within a colony.
func (w Work) Copy(to, from *os.File, limit int64) (total int64, err error) {
	for total < limit {
		if err := w.Step(); err != nil {
			return total, err
		}
		n, err := to.ReadFrom(&io.LimitedReader{R: from, N: min(copyStep, limit-total)})
		total += n
		if err != nil || n == 0 {
			return total, err
		}
	}
	return total, nil
}

// CheckRoom fails with ENOSPC if size more bytes do not fit, so that nobody uploads for an hour to
// learn it.
func CheckRoom(f *os.File, size int64) error {
	var s unix.Statfs_t
	if size >= largeBuffer && unix.Fstatfs(int(f.Fd()), &s) == nil && uint64(size) > s.Bavail*uint64(s.Frsize) {
		return &os.PathError{Op: "write", Path: f.Name(), Err: unix.ENOSPC}
	}
	return nil
}
