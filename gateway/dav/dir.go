package dav

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/webdav"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/mountinfo"
)

// Dir is a directory that is served. Made by New; safe for concurrent use.
type Dir struct {
	path   string
	locks  *locks
	below  atomic.Pointer[device] // what the directory was on when it was last served
	pieces sync.Pool              // of pieceSize bytes
	places chan struct{}          // what requests hold while they work on files
}

type device struct {
	number uint64 // st_dev
	colony bool
}

// colonyType is what mountinfo calls a mounted volume.
const colonyType = "fuse.honeyant"

// New is for the directory at path. Nothing is opened yet.
func New(path string) *Dir {
	return &Dir{path: path, locks: newLocks(), pieces: sync.Pool{New: func() any { b := make([]byte, pieceSize); return &b }}, places: make(chan struct{}, maxRequests)}
}

// Failure is why a request failed, with the status that the client should see.
type Failure struct {
	Status int // 0 if its body could not be read: who bounds the reading knows best why
	Err    error
}

// Error is the cause's text.
func (f *Failure) Error() string { return f.Err.Error() }

// Unwrap is the cause.
func (f *Failure) Unwrap() error { return f.Err }

// open opens the directory for one request: a descriptor that is kept would hold a mount that
// people want to take away.
func (d *Dir) open() (*os.Root, error) {
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return nil, &Failure{http.StatusServiceUnavailable, err}
	}
	info, err := root.Stat(".")
	if err == nil {
		err = d.still(uint64(info.Sys().(*syscall.Stat_t).Dev))
	}
	if err != nil {
		root.Close()
		return nil, &Failure{http.StatusServiceUnavailable, err}
	}
	return root, nil
}

// still reports whether the colony that was there is there (V4).
func (d *Dir) still(dev uint64) error {
	was := d.below.Load()
	if was != nil && was.number == dev {
		return nil
	}
	mounts, err := mountinfo.Read()
	if err != nil {
		return err
	}
	now := &device{number: dev}
	for _, m := range mounts {
		if m.Major == unix.Major(dev) && m.Minor == unix.Minor(dev) && m.Type == colonyType {
			now.colony = true
		}
	}
	if was != nil && was.colony && !now.colony {
		return fmt.Errorf("the colony is not mounted at %s any more; mount it with: honeyant mount %s", d.path, d.path)
	}
	d.below.Store(now)
	return nil
}

// Look reports whether a colony is mounted at the directory. Its error says why nothing can be read
// or written there now.
func (d *Dir) Look(ctx context.Context) (colony bool, err error) {
	root, err := d.enter(ctx)
	if err != nil {
		return false, err
	}
	defer d.leave(root)
	if err := unix.Access(d.path, unix.W_OK); err != nil {
		return false, fmt.Errorf("this process can not write to %s: %w", d.path, err)
	}
	return d.below.Load().colony, nil
}

const (
	maxXML      = 64 << 10  // bytes of a request that asks for or sets properties or locks: no file can have more of them
	longestLock = time.Hour // clients that live renew theirs; those of a laptop that left run out
	maxRequests = 1000      // at a time: each that a hanging file system holds costs a thread, and each upload a piece of memory
)

// patience is how long the directory may take to be opened, and a request for one of maxRequests
// places.
const patience = 10 * time.Second

// enter opens the directory for a request, until leave. It says so if nobody answers there.
func (d *Dir) enter(ctx context.Context) (*os.Root, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case d.places <- struct{}{}:
	case <-ctx.Done():
		return nil, &Failure{http.StatusServiceUnavailable, fmt.Errorf("%d requests for %s wait already", maxRequests, d.path)}
	}
	type answer struct {
		root *os.Root
		err  error
	}
	opened := make(chan answer, 1)
	go func() {
		root, err := d.open()
		opened <- answer{root, err}
	}()
	select {
	case a := <-opened:
		if a.err != nil {
			d.leave(nil)
		}
		return a.root, a.err
	case <-ctx.Done():
		go func() { d.leave((<-opened).root) }() // a system call that hangs can not be ended; it keeps its place
		return nil, &Failure{http.StatusServiceUnavailable, fmt.Errorf("%s does not answer: %w", d.path, context.Cause(ctx))}
	}
}

func (d *Dir) leave(root *os.Root) {
	if root != nil {
		root.Close()
	}
	<-d.places
}

// Serve answers a request whose path begins with prefix, which is no part of the names. page is
// called to show a directory to a browser; what it reads there has a deadline, too. An error is
// page's or a *Failure, and nothing was sent then. A response that cannot be finished ends with
// http.ErrAbortHandler.
func (d *Dir) Serve(w http.ResponseWriter, r *http.Request, prefix string, page func(http.ResponseWriter) error) error {
	root, err := d.enter(r.Context())
	if err != nil {
		return err
	}
	defer d.leave(root)
	r = r.Clone(r.Context()) // its headers and body are changed here, and the server looks at its own
	t := newTree(d, root, r, prefix)
	t.work()
	defer t.rest()
	t.settle()
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return t.get(w, page)
	case http.MethodPut:
	case "PROPFIND", "PROPPATCH", "LOCK":
		r.Body = http.MaxBytesReader(w, r.Body, maxXML)
		limitLock(r)
	case http.MethodOptions, http.MethodDelete, "MKCOL", "COPY", "MOVE", "UNLOCK":
	default:
		w.Header().Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK")
		return &Failure{http.StatusMethodNotAllowed, fmt.Errorf("WebDAV has no method %q", r.Method)}
	}
	if err := t.allowed(); err != nil {
		return err
	}
	if r.Method == "PROPFIND" {
		if err := t.wanted(); err != nil {
			return err
		}
	}
	r.Body = body{r.Body, t}
	a := &answer{response: response{w, t}}
	h := webdav.Handler{Prefix: prefix, FileSystem: t, LockSystem: held{d.locks, t, map[string]func(){}}, Logger: func(_ *http.Request, err error) { a.err = err }}
	h.ServeHTTP(a, r)
	return t.end(a)
}

// body is what the client sends: waiting for it is no work on files.
type body struct {
	io.ReadCloser
	t *tree
}

// Read reads a piece.
func (b body) Read(p []byte) (int, error) {
	b.t.rest()
	defer b.t.work()
	return b.ReadCloser.Read(p)
}

// response is what the client gets: waiting for it is no work on files either.
type response struct {
	http.ResponseWriter
	t *tree
}

// Write sends a piece.
func (r response) Write(p []byte) (int, error) {
	r.t.rest()
	defer r.t.work()
	return r.ResponseWriter.Write(p)
}

// answer holds back what package webdav says of errors, for which it has few words.
type answer struct {
	response
	started bool
	status  int // of an error, 0 without one
	err     error
}

// WriteHeader sends the status of a success.
func (a *answer) WriteHeader(status int) {
	switch {
	case status >= http.StatusBadRequest:
		a.status = status
		return
	case status == http.StatusCreated && a.t.replaced:
		status = http.StatusNoContent
	}
	if a.t.stamped {
		a.Header().Set("X-OC-Mtime", "accepted")
	}
	a.started = true
	a.ResponseWriter.WriteHeader(status)
}

// Write sends a piece of the body of a success.
func (a *answer) Write(p []byte) (int, error) {
	if a.status != 0 || a.t.replaced {
		return len(p), nil
	}
	a.started = true
	return a.response.Write(p)
}

var _ io.Writer = (*answer)(nil)
