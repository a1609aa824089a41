package webdav

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// Dir is a directory that is served. Made by New; safe for concurrent use.
type Dir struct {
	files *served.Dir
	locks *locks
}

// New is for the directory at path. Nothing is opened yet.
func New(path string) *Dir { return &Dir{files: served.New(path), locks: newLocks()} }

// Files returns the directory, for other protocols that serve it too.
func (d *Dir) Files() *served.Dir { return d.files }

// Failure is why a request failed, with the status that the client should see.
type Failure struct {
	Status int // 0 if its body could not be read: who bounds the reading knows best why
	Err    error
}

// Error returns the cause's text.
func (f *Failure) Error() string { return f.Err.Error() }

// Unwrap is the cause.
func (f *Failure) Unwrap() error { return f.Err }

// Look reports whether a colony is mounted at the directory. Its error says why nothing can be read
// or written there now.
func (d *Dir) Look(ctx context.Context) (colony bool, err error) {
	return d.files.Look(ctx)
}

const longestLock = time.Hour // clients that live renew theirs; those of a laptop that left run out

// Serve answers a request whose path begins with prefix, which is no part of the names. page is
// called to show a directory to a browser; what it reads there has a deadline, too. An error is
// page's or a *Failure, and nothing was sent then. A response that cannot be finished ends with
// http.ErrAbortHandler.
func (d *Dir) Serve(w http.ResponseWriter, r *http.Request, prefix string, page func(http.ResponseWriter) error) error {
	if err := access.CheckPath(served.Local(strings.TrimPrefix(r.URL.Path, prefix))); err != nil {
		return Explain(err)
	}
	root, err := d.files.View(r.Context(), access.VisitorOf(r.Context()))
	if err != nil {
		return &Failure{http.StatusServiceUnavailable, err}
	}
	defer root.Close()
	r = r.Clone(r.Context()) // its headers and body are changed here, and the server looks at its own
	t := newTree(d, root, r, prefix)
	t.Resume()
	defer t.Pause()
	defer t.list.close()
	defer t.memory.Release()
	t.settle()
	hasXML := false
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return t.get(w, page)
	case http.MethodPut:
	case "PROPFIND", "PROPPATCH", "LOCK":
		hasXML = true
		limitLock(r)
	case http.MethodOptions, http.MethodDelete, "MKCOL", "COPY", "MOVE", "UNLOCK":
	default:
		w.Header().Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK")
		return &Failure{http.StatusMethodNotAllowed, fmt.Errorf("WebDAV has no method %q", r.Method)}
	}
	if err := t.allowed(); err != nil {
		return err
	}
	var text []byte
	if !hasXML {
		r.Body = body{r.Body, t}
	} else if text, err = t.readXML(); err != nil {
		return err
	}
	if r.Method == "PROPFIND" {
		t.wanted(text)
		if err := t.openList(); err != nil {
			return err
		}
	}
	a := &answer{response: response{w, t}}
	h := webdav.Handler{Prefix: prefix, FileSystem: t, LockSystem: held{d.locks, t, map[string]func(){}}, Logger: func(_ *http.Request, err error) { a.err = err }}
	for {
		if hasXML {
			r.Body = io.NopCloser(bytes.NewReader(text))
		}
		h.ServeHTTP(a, r)
		if t.list.again { // the directory is gone
			a.status = http.StatusNotFound
		}
		if !t.list.more || a.status != 0 {
			return t.end(a)
		}
		t.list.again = true
	}
}

// body is what the client sends: waiting for it is no work on files.
type body struct {
	io.ReadCloser
	t *tree
}

// Read reads a piece.
func (b body) Read(p []byte) (int, error) {
	b.t.Pause()
	defer b.t.Resume()
	return b.ReadCloser.Read(p)
}

// response is what the client gets: waiting for it is no work on files either.
type response struct {
	http.ResponseWriter
	t *tree
}

// Write sends a piece.
func (r response) Write(p []byte) (int, error) {
	r.t.Pause()
	defer r.t.Resume()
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
	case a.t.list.again:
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
	if a.status != 0 || a.t.replaced || a.t.list.drops(p) {
		return len(p), nil
	}
	a.started = true
	return a.response.Write(p)
}

var _ io.Writer = (*answer)(nil)
