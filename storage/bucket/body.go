package bucket

import (
	"bytes"
	"io"
	"sync"
)

// body is the body of an upload. A transport may go on reading after the request has ended, when
// the caller has put something else into its buffer; detach prevents that.
type body struct {
	mu   sync.Mutex
	data *bytes.Reader
}

func (b *body) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.data.Read(p)
}

func (b *body) Seek(offset int64, whence int) (int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.data.Seek(offset, whence)
}

func (b *body) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.data.Reset(nil)
}

var _ io.ReadSeeker = (*body)(nil)
