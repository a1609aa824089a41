// This file decodes a truncated JPEG, which browsers show but package image/jpeg refuses. The
// missing part stays grey. This second decode fits into the memory planned for a copy of the
// pixels.

package thumbnails

import (
	"context"
	"io"
)

// orWhatIsThere gives a library's decoder a second try for a file that ends too early.
func orWhatIsThere(s *source, h *jpegReader, decode func(context.Context) (pixels, error)) func(context.Context) (pixels, error) {
	eighths := min(8, divideUp(8*side, max(min(h.width, h.height), 1)))
	if s.preview {
		eighths = min(8, divideUp(8*previewWanted, max(h.width, h.height, 1)))
	}
	if h.progressive && s.preview {
		return decode // an eighth is too coarse, so the page shows the file itself
	}
	if h.progressive {
		eighths = 1
	}
	return func(ctx context.Context) (pixels, error) {
		picture, err := decode(ctx)
		if err == nil || !s.ended {
			return picture, err
		}
		return (&jpegReader{in: s.from(2, readSize), extra: eighths - 1}).decodeEighth(ctx)
	}
}

// endNoter sets source.ended when a library asks for more than the file has.
type endNoter struct {
	s *source
	r io.Reader
}

func (e endNoter) Read(p []byte) (int, error) {
	n, err := e.r.Read(p)
	if err == io.EOF {
		e.s.ended = true
	}
	return n, err
}
