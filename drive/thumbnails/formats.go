// This file estimates the memory of a decode, since the libraries take no limit. The estimate
// covers any file with the same header; see TestADecodeAllocatesNoMoreThanPlanned.

package thumbnails

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"

	"golang.org/x/image/vp8"
)

const (
	headerBuffer = 16 << 10
	maxChunks    = 64 // that are searched for the picture or its metadata

	// maxScans bounds the time of a progressive JPEG, in which a few bytes can make a pass over all
	// blocks. Encoders write about ten.
	maxScans = 200

	// sharpFrom is the shorter side from which an eighth of a JPEG makes a sharp thumbnail.
	sharpFrom = 2048
)

func planByFormat(s *source) (plan, error) {
	head := make([]byte, 32)
	if _, err := s.ReadAt(head, 0); err != nil && err != io.EOF {
		return plan{}, err
	}
	switch {
	case bytes.HasPrefix(head, []byte("\xff\xd8")):
		return planJPEG(s)
	case bytes.HasPrefix(head, []byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0dIHDR")):
		return planPNG(s, head[16:]), nil
	case bytes.HasPrefix(head, []byte("GIF8")):
		return planGIF(s, head[6:]), nil
	case bytes.HasPrefix(head, []byte("RIFF")) && string(head[8:12]) == "WEBP":
		return planWebP(s)
	}
	return plan{}, image.ErrFormat
}

// whole decodes with a library, which keeps all pixels in memory.
func whole(s *source, decode func(io.Reader) (image.Image, error)) func(context.Context) (pixels, error) {
	return func(ctx context.Context) (pixels, error) {
		m, err := decode(cancellable{ctx, endNoter{s, s.from(0, readSize)}})
		if err != nil {
			return pixels{}, err
		}
		return pixels{m.Bounds(), m.(image.RGBA64Image).RGBA64At}, nil
	}
}

func planJPEG(s *source) (plan, error) {
	h := &jpegReader{in: s.from(2, headerBuffer)}
	if _, err := h.nextScan(); err != nil {
		return plan{}, err
	}
	var blocks int64
	for _, c := range h.components {
		blocks += int64(h.across * c.h * h.down * c.v)
	}
	p := plan{width: h.width, height: h.height, orientation: h.orientation, profile: h.profile, decode: whole(s, jpeg.Decode)}
	p.memory = 64*blocks + 4*int64(h.width)*int64(h.height) // the samples, and a copy if they are RGB or CMYK
	if h.progressive {
		p.memory += 4 * 64 * blocks // the coefficients
		p.decode = whole(s, decodeProgressive)
	}
	const cmyk = 4
	if len(h.components) != cmyk {
		p.decode = orWhatIsThere(s, h, p.decode)
	}
	small := min(h.width, h.height) < sharpFrom
	if len(h.components) == cmyk || small && fits(p.memory+s.outputMemory(h.width, h.height)) && h.suitsLibrary() {
		return p, nil
	}
	eighths := 1
	if s.preview {
		eighths = min(8, divideUp(8*previewWanted, max(h.width, h.height, 1)))
	}
	if eighths > 1 && h.progressive { // only the library can, if it has the memory
		if !h.suitsLibrary() {
			return plan{}, errJPEG
		}
		return p, nil
	}
	p.memory = blocks * int64(eighths*eighths)
	p.decode = func(ctx context.Context) (pixels, error) {
		return (&jpegReader{in: s.from(2, readSize), extra: eighths - 1}).decodeEighth(ctx)
	}
	return p, nil
}

// suitsLibrary reports whether image/jpeg can read a grey or colour picture. It knows only the
// common subsamplings, and miscounts the restart intervals of subsampled progressive scans.
func (j *jpegReader) suitsLibrary() bool {
	if len(j.components) == 1 {
		return true
	}
	y, cb, cr := j.components[0], j.components[1], j.components[2]
	switch {
	case j.progressive && j.interval > 0 && j.maxH*j.maxV > 1:
		return false
	case y.h == 3 || y.v > 2:
		return false
	}
	return cb.h == cr.h && cb.v == cr.v && y.h%cb.h == 0 && y.v%cb.v == 0
}

func decodeProgressive(r io.Reader) (image.Image, error) {
	return jpeg.Decode(&scanLimit{r: r})
}

// scanLimit ends a JPEG after maxScans. It also counts what only looks like a scan's marker, which
// happens about once in 64 KiB of metadata.
type scanLimit struct {
	r     io.Reader
	last  byte
	scans int
}

func (l *scanLimit) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	for _, b := range p[:n] {
		if l.last == 0xff && b == markScan {
			l.scans++
		}
		l.last = b
	}
	if l.scans > maxScans {
		return 0, errors.New("a JPEG with too many scans")
	}
	return n, err
}

func planPNG(s *source, header []byte) plan {
	const paletted = 3
	width, height := int64(binary.BigEndian.Uint32(header)), int64(binary.BigEndian.Uint32(header[4:]))
	width, height = min(width, maxPixels+1), min(height, maxPixels+1) // so that no product overflows
	depth, kind, interlaced := header[8], header[9], header[12] != 0
	perPixel := int64(4) // also for grey, which a later chunk can make transparent
	if depth == 16 {
		perPixel = 8
	} else if kind == paletted {
		perPixel = 1
	}
	p := plan{width: int(width), height: int(height), decode: whole(s, png.Decode)}
	p.orientation = orientationOf(pngChunk(s, "eXIf"))
	p.profile = pngProfile(pngChunk(s, "iCCP"))
	p.memory = perPixel * width * (height + 2) // with two rows for the filter
	if interlaced {
		p.memory = 2*p.memory + 2*perPixel*width // each pass is a picture of its own
	}
	return p
}

// metadata returns the start of a chunk.
func (s *source) metadata(at, size int64) []byte {
	data := make([]byte, min(size, maxProfile))
	n, _ := s.ReadAt(data, at) // the source keeps an error for the decoder
	return data[:n]
}

// pngChunk returns a chunk that comes before the pixels, or nil.
func pngChunk(s *source, kind string) []byte {
	at, head := int64(8), make([]byte, 8)
	for range maxChunks {
		if _, err := s.ReadAt(head, at); err != nil || string(head[4:]) == "IDAT" {
			break
		}
		size := int64(binary.BigEndian.Uint32(head))
		if string(head[4:]) == kind {
			return s.metadata(at+8, size)
		}
		at += 8 + size + 4
	}
	return nil
}

// planGIF is for the first frame, which the decoder keeps within the screen.
func planGIF(s *source, screen []byte) plan {
	width, height := int(binary.LittleEndian.Uint16(screen)), int(binary.LittleEndian.Uint16(screen[2:]))
	const perPixel = 2 // an interlaced frame is copied
	return plan{width: width, height: height, memory: perPixel * int64(width) * int64(height), decode: whole(s, gif.Decode)}
}

// planWebP takes only opaque lossy pictures. Lossless ones and transparency use VP8L, whose Huffman
// trees can take 130 MiB however small the picture is, and no header tells of them.
func planWebP(s *source) (plan, error) {
	var profile []byte
	at, head := int64(12), make([]byte, 8)
	for range maxChunks {
		if _, err := s.ReadAt(head, at); err != nil {
			return plan{}, err
		}
		size := int64(binary.LittleEndian.Uint32(head[4:]))
		switch string(head[:4]) {
		case "VP8 ":
			p, err := planVP8(s, at+8, min(size, s.size))
			p.profile = profile
			return p, err
		case "ICCP":
			profile = s.metadata(at+8, size)
		case "VP8L", "ALPH", "ANIM":
			return plan{}, errors.New("a lossless, transparent or animated WebP")
		}
		at += 8 + size + size&1
	}
	return plan{}, errors.New("a WebP without a picture")
}

func planVP8(s *source, at, size int64) (plan, error) {
	d := vp8.NewDecoder()
	d.Init(io.NewSectionReader(s, at, size), int(size))
	h, err := d.DecodeFrameHeader()
	if err != nil {
		return plan{}, err
	}
	const perMacroblock = 16*16*3/2 + 4 // its samples and its filter's parameters
	macroblocks := int64((h.Width+15)/16) * int64((h.Height+15)/16)
	return plan{width: h.Width, height: h.Height, memory: perMacroblock*macroblocks + size, decode: func(context.Context) (pixels, error) {
		own := *d // so that the plan does not keep the pixels alive
		m, err := own.DecodeFrame()
		if err != nil {
			return pixels{}, err
		}
		return pixels{m.Bounds(), func(x, y int) color.RGBA64 { return fromStudioRange(m.YCbCrAt(x, y)) }}, nil
	}}, nil
}

// fromStudioRange converts a colour of VP8, in which black is 16 and white is 235.
func fromStudioRange(c color.YCbCr) color.RGBA64 {
	chroma := func(v uint8) uint8 { return clamp((int(v)-128)*255/224 + 128) }
	return opaque(color.YCbCrToRGB(clamp((int(c.Y)-16)*255/219), chroma(c.Cb), chroma(c.Cr)))
}
