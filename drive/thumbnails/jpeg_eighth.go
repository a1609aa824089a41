// This file decodes a JPEG at an eighth of its size from the DC coefficients, which are the means
// of its 8 by 8 blocks. Package image/jpeg would need 75 MB for 50 megapixels, and five times that
// for a progressive file. This decoder keeps one byte for each sample, and each block consumes at
// least one bit of input.

package thumbnails

import (
	"bytes"
	"context"
	"image"
	"image/color"
	"io"
	"slices"
)

// huffman has a code's length and symbol, a byte each, for any 16 bits that begin with the code.
type huffman [1 << 16]uint16

// newHuffman leaves out codes for which there is no room. Their bits are then an error.
func newHuffman(stored []byte) *huffman {
	table := new(huffman)
	if stored == nil {
		return table
	}
	free, symbols := table[:], stored[16:]
	for i, count := range stored[:16] {
		length := i + 1
		for _, symbol := range symbols[:count] {
			span := min(1<<(16-length), len(free))
			for k := range span {
				free[k] = uint16(length)<<8 | uint16(symbol)
			}
			free = free[span:]
		}
		symbols = symbols[count:]
	}
	return table
}

// bitReader reads the data of a scan. After their end it gives zeros, and sets failed.
type bitReader struct {
	*jpegReader
	bits   uint64 // from the top
	count  int
	failed bool
}

func (b *bitReader) fill() {
	for b.count <= 56 && b.pending == 0 {
		next, err := b.in.ReadByte()
		for after := next; after == 0xff && err == nil; {
			after, err = b.in.ReadByte()
			b.pending = after // zero if the 0xff was data
		}
		if err != nil {
			b.pending, b.ended = markEnd, err == io.EOF
		}
		if b.pending == 0 {
			b.bits |= uint64(next) << (56 - b.count)
			b.count += 8
		}
	}
}

// take returns the next n bits. After symbol, there are enough for its value.
func (b *bitReader) take(n int) int {
	value := int(b.bits >> (64 - n))
	b.bits <<= n
	b.count -= n
	if b.count < 0 {
		b.count, b.failed = 0, true
	}
	return value
}

func (b *bitReader) symbol(table *huffman) int {
	if b.count < 32 {
		b.fill()
	}
	entry := int(table[b.bits>>48])
	if entry == 0 {
		b.failed = true
	}
	b.take(entry >> 8)
	return entry & 0xff
}

// difference reads how a block's DC coefficient differs from the one before.
func (b *bitReader) difference(table *huffman) int { return b.signed(b.symbol(table) & 15) }

// signed reads a coefficient of so many bits.
func (b *bitReader) signed(size int) int {
	value := b.take(size)
	if size > 0 && value < 1<<(size-1) {
		value -= 1<<size - 1
	}
	return value
}

// skipDetail passes over a block's other 63 coefficients.
func (b *bitReader) skipDetail(table *huffman) {
	for k := 1; k < 64; k++ {
		symbol := b.symbol(table)
		zeros, size := symbol>>4, symbol&15
		if size == 0 && zeros != 15 {
			return
		}
		k += zeros
		b.take(size)
	}
}

// scanned is a component within one scan.
type scanned struct {
	*component
	dc, ac     *huffman // ac is nil in a progressive scan
	wide, high int      // its blocks in one of this scan's MCUs
	step       int
	last       int // the DC coefficient of the block before
}

// decodeEighth returns the picture with one pixel for each block, or more if j.extra is set.
func (j *jpegReader) decodeEighth(ctx context.Context) (pixels, error) {
	missing := func(c component) bool { return c.means == nil }
	for j.components == nil || slices.ContainsFunc(j.components, missing) {
		header, err := j.nextScan()
		if err == nil {
			err = j.readScan(ctx, header)
		}
		if err != nil && j.ended && j.begun { // see jpeg_cut.go
			break
		}
		if err != nil {
			return pixels{}, err
		}
	}
	for i := range j.components {
		if c := &j.components[i]; missing(*c) {
			c.means = j.grey(c)
		}
	}
	return pixels{image.Rect(0, 0, divideUp(j.width*j.eighths(), 8), divideUp(j.height*j.eighths(), 8)), j.colorAt}, nil
}

// grey returns the samples of a component before its scan.
func (j *jpegReader) grey(c *component) []byte {
	return bytes.Repeat([]byte{128}, j.across*c.h*j.down*c.v*j.eighths()*j.eighths())
}

func (j *jpegReader) colorAt(x, y int) color.RGBA64 {
	mean := func(i int) byte {
		c := &j.components[i]
		return c.means[y*c.v/j.maxV*j.across*c.h*j.eighths()+x*c.h/j.maxH]
	}
	switch {
	case len(j.components) == 1:
		return opaque(mean(0), mean(0), mean(0))
	case !j.jfif && (j.rgb || j.components[0].id == 'R'):
		return opaque(mean(0), mean(1), mean(2))
	}
	return opaque(color.YCbCrToRGB(mean(0), mean(1), mean(2)))
}

// readScan reads a scan if it is the first with its components' DC coefficients. Later ones only
// add their lowest bits.
func (j *jpegReader) readScan(ctx context.Context, header []byte) error {
	if len(header) < 6 || len(header) != 4+2*int(header[0]) {
		return errJPEG
	}
	list, tail := header[1:len(header)-3], header[len(header)-3:]
	shift := 0
	if j.progressive {
		if first, refines := tail[0], tail[2]>>4; first != 0 || refines != 0 {
			return nil
		}
		shift = int(tail[2] & 15)
	}
	var parts []scanned
	for ; len(list) > 0; list = list[2:] {
		i := slices.IndexFunc(j.components, func(c component) bool { return c.id == list[0] })
		dc, ac := list[1]>>4, list[1]&15
		if i < 0 || j.components[i].means != nil || dc > 3 || ac > 3 {
			return errJPEG
		}
		c := &j.components[i]
		c.means = j.grey(c)
		part := scanned{component: c, dc: newHuffman(j.codes[0][dc]), wide: c.h, high: c.v, step: j.steps[c.quantizer][0] << shift}
		if !j.progressive {
			part.ac = newHuffman(j.codes[1][ac])
		}
		parts = append(parts, part)
	}
	if only := &parts[0]; len(parts) == 1 { // its blocks come row by row, without the MCUs' padding
		only.wide, only.high = 1, 1
		return j.readMCUs(ctx, parts, divideUp(j.width*only.h, 8*j.maxH), divideUp(j.height*only.v, 8*j.maxV))
	}
	return j.readMCUs(ctx, parts, j.across, j.down)
}

func (j *jpegReader) readMCUs(ctx context.Context, parts []scanned, across, down int) error {
	b := bitReader{jpegReader: j}
	for n := range across * down {
		if n%across == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if j.interval > 0 && n > 0 && n%j.interval == 0 {
			marker, err := j.nextMarker()
			if err != nil || !isRestart(marker) {
				return errJPEG
			}
			b = bitReader{jpegReader: j}
			for i := range parts {
				parts[i].last = 0
			}
		}
		for i := range parts {
			b.readBlocks(&parts[i], n%across, n/across)
		}
		if b.failed {
			return errJPEG
		}
		j.begun = true
	}
	return nil
}

// readBlocks reads a component's blocks in the MCU at a column and row.
func (b *bitReader) readBlocks(p *scanned, column, row int) {
	for y := row * p.high; y < (row+1)*p.high; y++ {
		for x := column * p.wide; x < (column+1)*p.wide; x++ {
			p.last += b.difference(p.dc)
			if b.extra > 0 {
				b.readDetail(p, x, y)
				continue
			}
			p.means[y*b.across*p.h+x] = clamp(128 + (p.last*p.step+4)>>3)
			if p.ac != nil {
				b.skipDetail(p.ac)
			}
		}
	}
}
