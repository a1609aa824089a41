// Package thumbnails makes and keeps small upright squares of pictures, and previews for a screen.
//
// A file of a few bytes can make a decoder allocate gigabytes. Invariant: the memory of a decode is
// computed from the picture's header before it starts, and all decodes of the process together stay
// within memoryBudget.
package thumbnails

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"image/jpeg"
	"io"
	"runtime/debug"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	side    = 320 // pixels
	quality = 80

	// The longer side of a preview.
	previewWanted = 1280
	previewMost   = 2048

	maxFileSize  = 256 << 20
	maxPixels    = 250_000_000
	memoryBudget = 52 << 20
	overhead     = 3 << 20 // of any decode: buffers, tables and the thumbnail
	maxDecodes   = 2       // at a time
	largeDecode  = 12 << 20
	readSize     = 256 << 10

	queueDeadline  = time.Minute // for a turn to decode
	decodeDeadline = time.Minute
)

// Why there is no thumbnail. Only ErrBusy may pass while the file stays as it is.
var (
	ErrTooLarge = errors.New("this picture is too large for a thumbnail; see: honeyant help drive#limits")
	ErrFormat   = errors.New("this file is damaged, or of a kind that this gateway cannot read; see: honeyant help drive#pictures")
	ErrBusy     = errors.New("the gateway is busy with other thumbnails; try again later")
)

var memory = semaphore.NewWeighted(memoryBudget)

// Work is the clock of a request's waits for files; see served.Work.
type Work interface {
	Pause()
	Resume()
	Step() error
}

// source reads a picture. It keeps the error of a read, which decoders may report as damage.
type source struct {
	file io.ReaderAt
	size int64
	step func() error
	err  error

	preview bool // is wanted, and no square
	ended   bool // a library has read beyond the file's end
}

// ReadAt reads from the file.
func (s *source) ReadAt(p []byte, at int64) (int, error) {
	if s.err == nil {
		s.err = s.step()
	}
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.file.ReadAt(p, at)
	if err != io.EOF {
		s.err = err
	}
	return n, err
}

// from returns a reader that begins at an offset.
func (s *source) from(at int64, buffer int) *bufio.Reader {
	return bufio.NewReaderSize(io.NewSectionReader(s, at, s.size-at), buffer)
}

// explain returns the cause of a decoder's error.
func (s *source) explain(err error) error {
	if s.err != nil {
		return s.err
	}
	return fmt.Errorf("%w (%v)", ErrFormat, err)
}

// plan is what a picture's header tells.
type plan struct {
	width, height int
	orientation   int    // as in EXIF
	profile       []byte // ICC
	memory        int64  // the most that decode allocates, besides overhead
	decode        func(context.Context) (pixels, error)
}

// inspect reads the header, and refuses what is beyond the limits.
func inspect(s *source) (plan, error) {
	if s.size > maxFileSize {
		return plan{}, ErrTooLarge
	}
	p, err := planByFormat(s)
	switch {
	case err != nil:
		return plan{}, s.explain(err)
	case p.width < 1 || p.height < 1:
		return plan{}, ErrFormat
	case int64(p.width)*int64(p.height) > maxPixels:
		return plan{}, ErrTooLarge
	}
	p.memory += s.outputMemory(p.width, p.height)
	if !fits(p.memory) {
		return plan{}, ErrTooLarge
	}
	return p, nil
}

// outputMemory is the most that a preview takes, as pixels and as a file.
func (s *source) outputMemory(width, height int) int64 {
	if !s.preview {
		return 0
	}
	const perPixel = 6
	long := int64(max(width, height, 1))
	shown := min(long, previewMost)
	return perPixel * shown * (int64(min(width, height))*shown/long + 1)
}

func fits(bytes int64) bool { return bytes+overhead <= memoryBudget }

// reserve waits until the plan's memory is free.
func (p plan) reserve(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, queueDeadline, ErrBusy)
	defer cancel()
	weight := max(p.memory+overhead, memoryBudget/maxDecodes)
	if memory.Acquire(ctx, weight) != nil {
		return nil, context.Cause(ctx)
	}
	return func() {
		if p.memory >= largeDecode { // else the next picture would lie beside this one's garbage
			debug.FreeOSMemory()
		}
		memory.Release(weight)
	}, nil
}

// render decodes the picture and returns its thumbnail as a JPEG file.
func (p plan) render(ctx context.Context, s *source) ([]byte, error) {
	picture, err := p.decode(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, s.explain(err)
	case picture.bounds.Empty():
		return nil, ErrFormat
	}
	var out bytes.Buffer
	reduce := shrink
	if s.preview {
		reduce = shrinkWhole
	}
	if err := jpeg.Encode(&out, reduce(picture, p.orientation), &jpeg.Options{Quality: quality}); err != nil {
		return nil, err
	}
	return withProfile(out.Bytes(), p.profile), nil
}

// cancellable ends a decoder at its next read. It lies above the buffer, because a few bytes of a
// progressive JPEG can cost much time.
type cancellable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
