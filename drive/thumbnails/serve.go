// This file serves thumbnails for the drive and its links. Browsers revalidate each time, so a
// thumbnail ends with the right to its picture.

package thumbnails

import (
	"errors"
	"net/http"
	"os"
	"strconv"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
)

// An answer stays in memory for as long as a slow visitor takes. So large ones share a budget, and
// beyond it the page shows the original, which is streamed.
const (
	smallAnswer   = 64 << 10
	sendingBudget = 16 << 20
)

var sending = semaphore.NewWeighted(sendingBudget)

// IsCall reports whether a request is one for Serve.
func IsCall(r *http.Request) bool {
	call := r.URL.Query().Get("drive")
	return call == "thumbnail" || call == "preview"
}

// Serve answers for a file that the visitor's own view has opened. After an error nothing was sent.
func (s Store) Serve(w http.ResponseWriter, r *http.Request, work Work, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return &webdav.Failure{Status: http.StatusNotFound, Err: errors.New("only files have thumbnails")}
	}
	etag, status := strconv.Quote(Version(info)), http.StatusNotModified
	get := s.Get
	if r.URL.Query().Get("drive") == "preview" {
		get = s.Preview
	}
	var picture []byte
	if r.Header.Get("If-None-Match") != etag {
		status = http.StatusOK
		picture, err = get(r.Context(), work, f, info)
	}
	if err != nil {
		return explain(err)
	}
	if size := int64(len(picture)); size > smallAnswer {
		if !sending.TryAcquire(size) {
			return explain(ErrBusy)
		}
		defer sending.Release(size)
	}
	work.Pause()
	h := w.Header()
	h.Set("ETag", etag)
	h.Set("Cache-Control", "private, no-cache")
	h.Set("Content-Type", "image/jpeg")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	w.WriteHeader(status)
	w.Write(picture) // fails if the client is gone
	return nil
}

func explain(err error) error {
	switch {
	case errors.Is(err, ErrTooLarge):
		return &webdav.Failure{Status: http.StatusRequestEntityTooLarge, Err: err}
	case errors.Is(err, ErrFormat):
		return &webdav.Failure{Status: http.StatusUnsupportedMediaType, Err: err}
	case errors.Is(err, ErrBusy), errors.Is(err, served.ErrChanged):
		return &webdav.Failure{Status: http.StatusServiceUnavailable, Err: err}
	}
	return err
}
