// This file encodes the frames of a link; doc/format/wire.md has the format. A frame fits in one
// TLS record, so no connection holds the link for longer.

package forward

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"
)

const (
	headerBytes = 8
	frameBytes  = 16 << 10 // with the header
	// window is how many bytes of a connection may be on their way, or wait for a slow reader.
	// A loan adds to it.
	window = 128 << 10
)

type kind byte

const (
	kindPing kind = iota + 1
	kindOpen
	kindOpened
	kindData
	kindCredit
	kindEnd
	kindReset
	kindEcho
	kindReturn
)

type frame struct {
	kind    kind
	stream  uint32
	payload []byte
}

type block [frameBytes]byte

var blocks = sync.Pool{New: func() any { return new(block) }}

// putHeader fills in the header of a whole frame.
func putHeader(whole []byte, k kind, stream uint32) {
	whole[0], whole[1] = byte(k), 0
	binary.BigEndian.PutUint16(whole[2:], uint16(len(whole)-headerBytes))
	binary.BigEndian.PutUint32(whole[4:], stream)
}

func appendFrame(to []byte, k kind, stream uint32, payload []byte) []byte {
	start := len(to)
	to = append(to, make([]byte, headerBytes)...)
	to = append(to, payload...)
	putHeader(to[start:], k, stream)
	return to
}

// readFrame leaves the payload in buf.
func readFrame(from io.Reader, buf *block) (frame, error) {
	if _, err := io.ReadFull(from, buf[:headerBytes]); err != nil {
		return frame{}, err
	}
	end := headerBytes + int(binary.BigEndian.Uint16(buf[2:]))
	if end > frameBytes {
		return frame{}, fmt.Errorf("a frame of %d bytes", end)
	}
	f := frame{kind(buf[0]), binary.BigEndian.Uint32(buf[4:]), buf[headerBytes:end]}
	_, err := io.ReadFull(from, f.payload)
	return f, err
}
