package nfs

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/bits"

	"github.com/honeyant/honeyant"
)

// decoder reads XDR in place. File operations use it instead of the generated types, which copy
// every byte and refuse names that are not UTF-8. It panics with malformed at the end of its input,
// so decode all arguments before acting on any, and defer catchMalformed.
type decoder struct{ b []byte }

type malformed struct{}

func catchMalformed(err *error) {
	switch r := recover(); r {
	case nil:
	case malformed{}:
		*err = errBadXDR
	default:
		panic(r)
	}
}

func padded(n int) int { return (n + 3) &^ 3 }

func (d *decoder) fixed(n int) []byte {
	if padded(n) > len(d.b) {
		panic(malformed{})
	}
	p := d.b[:n:n]
	d.b = d.b[padded(n):]
	return p
}

func (d *decoder) uint32() uint32 { return binary.BigEndian.Uint32(d.fixed(4)) }
func (d *decoder) uint64() uint64 { return binary.BigEndian.Uint64(d.fixed(8)) }
func (d *decoder) bool() bool     { return d.upTo(1) == 1 }

// upTo reads a count or an enumeration.
func (d *decoder) upTo(limit int) int {
	n := d.uint32()
	if int64(n) > int64(limit) {
		panic(malformed{})
	}
	return int(n)
}

// opaque returns a part of the request, which is valid until the reply is sent.
func (d *decoder) opaque() []byte { return d.fixed(d.upTo(len(d.b))) }

// maxString is above the length of any name, owner and symlink.
const maxString = 8 << 10

func (d *decoder) string() string { return string(d.fixed(d.upTo(maxString))) }

// value reads a generated type. The limit bounds what its arrays allocate.
func (d *decoder) value(v io.ReaderFrom) {
	n, err := v.ReadFrom(bytes.NewReader(d.b[:min(len(d.b), maxString)]))
	if err != nil {
		panic(malformed{})
	}
	d.b = d.b[n:]
}

// encoder appends XDR.
type encoder struct{ b []byte }

func (e *encoder) uint32(v uint32) { e.b = binary.BigEndian.AppendUint32(e.b, v) }
func (e *encoder) uint64(v uint64) { e.b = binary.BigEndian.AppendUint64(e.b, v) }

func (e *encoder) words(all ...uint32) {
	for _, v := range all {
		e.uint32(v)
	}
}

func (e *encoder) bool(v bool) {
	if v {
		e.uint32(1)
	} else {
		e.uint32(0)
	}
}

func (e *encoder) pad() { e.b = append(e.b, "\x00\x00\x00"[:-len(e.b)&3]...) }

func (e *encoder) fixed(p []byte) {
	e.b = append(e.b, p...)
	e.pad()
}

func (e *encoder) opaque(p []byte) {
	e.uint32(uint32(len(p)))
	e.fixed(p)
}

func (e *encoder) string(s string) {
	e.uint32(uint32(len(s)))
	e.b = append(e.b, s...)
	e.pad()
}

func (e *encoder) time(t honeyant.Time) {
	e.uint64(uint64(t.Sec))
	e.uint32(t.Nsec)
}

// blank appends a word for fill and returns its position.
func (e *encoder) blank() int {
	e.uint32(0)
	return len(e.b) - 4
}

func (e *encoder) fill(at int, v uint32) { binary.BigEndian.PutUint32(e.b[at:], v) }

// Write lets generated types append themselves.
func (e *encoder) Write(p []byte) (int, error) {
	e.b = append(e.b, p...)
	return len(p), nil
}

func (e *encoder) value(v io.WriterTo) error {
	_, err := v.WriteTo(e)
	return err
}

// bitmap is a set of attribute numbers. The last word stands for all that are higher.
type bitmap [4]uint32

func bitmapOf(numbers ...int) (m bitmap) {
	for _, n := range numbers {
		m.add(n)
	}
	return m
}

func (m *bitmap) add(n int)     { m[n/32] |= 1 << (n % 32) }
func (m bitmap) has(n int) bool { return m[n/32]&(1<<(n%32)) != 0 }
func (m bitmap) empty() bool    { return m == bitmap{} }

func (m bitmap) and(o bitmap) bitmap {
	return bitmap{m[0] & o[0], m[1] & o[1], m[2] & o[2], m[3] & o[3]}
}

func (m bitmap) or(o bitmap) bitmap {
	return bitmap{m[0] | o[0], m[1] | o[1], m[2] | o[2], m[3] | o[3]}
}

func (m bitmap) without(o bitmap) bitmap { return m.and(bitmap{^o[0], ^o[1], ^o[2], ^o[3]}) }

// all yields the numbers in ascending order.
func (m bitmap) all(yield func(int) bool) {
	for i, word := range m {
		for ; word != 0; word &= word - 1 {
			if !yield(32*i + bits.TrailingZeros32(word)) {
				return
			}
		}
	}
}

func (d *decoder) bitmap() (m bitmap) {
	for i := range d.upTo(16) {
		m[min(i, len(m)-1)] |= d.uint32()
	}
	return m
}

func (e *encoder) bitmap(m bitmap) {
	n := len(m)
	for n > 0 && m[n-1] == 0 {
		n--
	}
	e.uint32(uint32(n))
	e.words(m[:n]...)
}
