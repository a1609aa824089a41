// This file converts HEIC, AVIF and videos to JPEG with vipsthumbnail or ffmpeg, where those are
// installed. One runs at a time, in a sandbox, and its output is decoded like any upload.

package thumbnails

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/internal/host/sandbox"
)

const (
	helperDeadline = 2 * time.Minute

	// A failure is not stored: it may end with a new codec, or not happen on a larger machine.
	forgetFailures = time.Hour
	maxFailures    = 10_000

	// firstLitFrame skips the black frames of a video that fades in. If two seconds have no other,
	// the very first one follows. An ordinary video still costs only one frame.
	firstLitFrame = "split[early][any];" +
		"[early]trim=duration=2,blackframe=amount=0:threshold=64,metadata=select:key=lavfi.blackframe.pblack:value=99:function=less[lit];" +
		"[any]trim=end_frame=1[first];[lit][first]concat"
)

var (
	helperTurn = semaphore.NewWeighted(1)
	helperEnv  = []string{"VIPS_CONCURRENCY=1", "VIPS_DISC_THRESHOLD=4g", "VIPS_BLOCK_UNTRUSTED=1", "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1"}

	stillPicture = regexp.MustCompile(`(?s)^(....ftyp(hei|hev|mif|msf|avi)|.PNG)`)
)

// helperFor returns the command for a file that our decoders have refused, or nil. It goes by the
// first bytes, so that ffmpeg tries none of its other formats.
func helperFor(s *source) (line []string) {
	head := make([]byte, 12)
	s.ReadAt(head, 0) // the source keeps an error
	longest := 3 * side
	if s.preview {
		longest = 1600
	}
	video := func(format string) []string {
		return strings.Fields(fmt.Sprintf("ffmpeg -nostdin -v error -filter_threads 1 -threads 1 -f %s -i /dev/stdin -map 0:v:0 -frames:v 1 "+
			"-vf scale='min(%[2]d,iw)':'min(%[2]d,ih)':force_original_aspect_ratio=decrease:out_color_matrix=bt601,"+firstLitFrame+" "+
			"-threads 1 -pix_fmt yuvj420p -q:v 2 -f mjpeg pipe:1", format, longest))
	}
	switch text := string(head); {
	case stillPicture.MatchString(text), text[8:] == "WEBP", text[:2] == "\xff\xd8":
		if s.size <= maxFileSize {
			line = []string{"vipsthumbnail", "stdin", "--size", fmt.Sprintf("%dx%[1]d>", longest), "-o", ".jpg[Q=92,background=255]"}
		}
	case text[4:8] == "ftyp", text[4:8] == "moov", text[4:8] == "mdat", text[4:8] == "wide":
		line = video("mov")
	case text[:4] == "\x1a\x45\xdf\xa3":
		line = video("matroska")
	}
	if line == nil || s.err != nil || !sandbox.Has(line[0]) {
		return nil
	}
	return line
}

// convert makes the thumbnail by a helper. It keeps the turn until that is stored, so that those
// who wait for the same picture find it.
func (e *entry) convert(ctx context.Context, work Work, line []string, picture unchanged) ([]byte, error) {
	key := fmt.Sprint(picture.version, e.preview)
	if failures.has(key) {
		return nil, ErrFormat
	}
	work.Pause()
	err := acquireSlot(ctx, helperTurn)
	work.Resume()
	if err != nil {
		return nil, err
	}
	defer helperTurn.Release(1)
	if thumbnail, found := e.read(); found || failures.has(key) {
		return thumbnail, nil
	}
	work.Pause()
	converted, err := runHelper(ctx, line, picture.file)
	work.Resume()
	if err == ErrFormat {
		failures.add(key)
	}
	if err == nil {
		_, err = picture.ReadAt(nil, 0)
	}
	if err != nil {
		return nil, err
	}
	from := &source{file: bytes.NewReader(converted), size: int64(len(converted)), step: work.Step, preview: e.preview}
	p, err := inspect(from)
	if err != nil {
		return nil, err
	}
	p.orientation = 0 // the helper has turned it
	return e.decode(ctx, work, from, p)
}

func runHelper(ctx context.Context, line []string, f *os.File) ([]byte, error) {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	running, cancel := context.WithTimeout(ctx, helperDeadline)
	defer cancel()
	converted, err := sandbox.Run(running, f, helperEnv, line[0], line[1:]...)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil || len(converted) == 0:
		slog.Info("a file gets no thumbnail", "file", f.Name(), "error", err)
		return nil, ErrFormat
	}
	return converted, nil
}

// failureSet has the pictures at which a helper has failed lately.
type failureSet struct {
	mu sync.Mutex
	at map[string]time.Time
}

var failures = failureSet{at: map[string]time.Time{}}

func (s *failureSet) has(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.at[key]) < forgetFailures
}

func (s *failureSet) add(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.at) >= maxFailures {
		clear(s.at)
	}
	s.at[key] = time.Now()
}
