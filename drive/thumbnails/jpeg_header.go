// This file reads a JPEG's segments (ITU-T T.81, annex B) for its orientation and the cost of
// decoding it. It skips what package image/jpeg skips, so both find the same frame.

package thumbnails

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

const (
	markBaseline    = 0xc0
	markExtended    = 0xc1
	markProgressive = 0xc2
	markHuffman     = 0xc4
	markRestart     = 0xd0 // and the next seven
	markEnd         = 0xd9
	markScan        = 0xda
	markQuantizer   = 0xdb
	markInterval    = 0xdd
	markJFIF        = 0xe0
	markEXIF        = 0xe1
	markProfile     = 0xe2
	markAdobe       = 0xee
)

var errJPEG = errors.New("a malformed JPEG, or one with arithmetic coding or 12 bits")

type component struct {
	id, quantizer byte
	h, v          int    // its blocks in a minimum coded unit (MCU)
	means         []byte // of its blocks, or of their parts; nil until its scan
}

// jpegReader reads a JPEG file after its first marker.
type jpegReader struct {
	in      *bufio.Reader
	segment []byte // reused
	pending byte   // a marker at which the bits of a scan have ended
	ended   bool   // so has the file
	begun   bool   // some blocks have been decoded

	extra int // samples beyond the first along each side of a block; see jpeg_detail.go

	width, height int
	progressive   bool
	components    []component
	maxH, maxV    int
	across, down  int // MCUs
	orientation   int
	profile       []byte
	profileParts  byte
	jfif, rgb     bool
	interval      int          // MCUs between restarts
	steps         [4][64]int   // of each quantizer, in the order of a scan
	codes         [2][4][]byte // Huffman tables as stored: for DC, and for AC
}

func isRestart(marker byte) bool { return marker&^7 == markRestart }

// nextMarker skips all that is no marker.
func (j *jpegReader) nextMarker() (byte, error) {
	if marker := j.pending; marker != 0 {
		j.pending = 0
		return marker, nil
	}
	var last byte
	for {
		b, err := j.in.ReadByte()
		j.ended = err == io.EOF
		if err != nil || last == 0xff && b != 0 && b != 0xff {
			return b, err
		}
		last = b
	}
}

// nextScan reads up to the data of the next scan, and returns that scan's header.
func (j *jpegReader) nextScan() ([]byte, error) {
	for {
		marker, err := j.nextMarker()
		switch {
		case err != nil:
			return nil, err
		case marker == markEnd:
			return nil, errJPEG
		case isRestart(marker):
			continue
		}
		data, err := j.readSegment()
		if err != nil {
			return nil, err
		}
		if marker == markScan && j.components != nil {
			return data, nil
		}
		if !j.note(marker, data) {
			return nil, errJPEG
		}
	}
}

func (j *jpegReader) readSegment() ([]byte, error) {
	if j.segment == nil {
		j.segment = make([]byte, 1<<16)
	}
	if _, err := io.ReadFull(j.in, j.segment[:2]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint16(j.segment)) - 2
	if size < 0 {
		return nil, errJPEG
	}
	_, err := io.ReadFull(j.in, j.segment[:size])
	return j.segment[:size], err
}

// note takes in a segment, and reports whether it is well-formed.
func (j *jpegReader) note(marker byte, data []byte) bool {
	switch marker {
	case markBaseline, markExtended, markProgressive:
		j.progressive = marker == markProgressive
		return j.noteFrame(data)
	case markHuffman:
		return j.noteCodes(data)
	case markQuantizer:
		return j.noteQuantizers(data)
	case markInterval:
		if len(data) != 2 {
			return false
		}
		j.interval = int(binary.BigEndian.Uint16(data))
	case markJFIF:
		j.jfif = j.jfif || bytes.HasPrefix(data, []byte("JFIF\x00"))
	case markEXIF:
		if tiff, ok := bytes.CutPrefix(data, []byte("Exif\x00\x00")); ok && j.orientation == 0 {
			j.orientation = orientationOf(tiff)
		}
	case markProfile:
		j.noteProfile(data)
	case markAdobe:
		j.rgb = len(data) >= 12 && bytes.HasPrefix(data, []byte("Adobe")) && data[11] == 0
	}
	return marker != markScan
}

func (j *jpegReader) noteFrame(data []byte) bool {
	if j.components != nil || len(data) < 6 || data[0] != 8 {
		return false
	}
	count := int(data[5])
	if len(data) != 6+3*count || count != 1 && count != 3 && count != 4 {
		return false
	}
	j.height, j.width = int(binary.BigEndian.Uint16(data[1:])), int(binary.BigEndian.Uint16(data[3:]))
	for rest := data[6:]; len(rest) > 0; rest = rest[3:] {
		c := component{id: rest[0], h: int(rest[1] >> 4), v: int(rest[1] & 15), quantizer: rest[2]}
		if min(c.h, c.v) < 1 || max(c.h, c.v) > 4 || c.quantizer > 3 {
			return false
		}
		if count == 1 { // it is never interleaved
			c.h, c.v = 1, 1
		}
		j.maxH, j.maxV = max(j.maxH, c.h), max(j.maxV, c.v)
		j.components = append(j.components, c)
	}
	j.across, j.down = divideUp(j.width, 8*j.maxH), divideUp(j.height, 8*j.maxV)
	return true
}

func divideUp(a, b int) int { return (a + b - 1) / b }

func (j *jpegReader) noteCodes(data []byte) bool {
	for len(data) > 16 {
		class, id, size := data[0]>>4, data[0]&15, 17
		for _, count := range data[1:17] {
			size += int(count)
		}
		if class > 1 || id > 3 || size > len(data) {
			return false
		}
		j.codes[class][id] = append(j.codes[class][id][:0], data[1:size]...)
		data = data[size:]
	}
	return len(data) == 0
}

func (j *jpegReader) noteQuantizers(data []byte) bool {
	for len(data) > 0 {
		wide, id := int(data[0]>>4), data[0]&15
		size := 1 + 64*(1+wide)
		if wide > 1 || id > 3 || size > len(data) {
			return false
		}
		for k := range 64 {
			j.steps[id][k] = int(data[1+k])
			if wide == 1 {
				j.steps[id][k] = int(binary.BigEndian.Uint16(data[1+2*k:]))
			}
		}
		data = data[size:]
	}
	return true
}
