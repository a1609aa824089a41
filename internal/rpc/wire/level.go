package wire

import (
	"fmt"

	"github.com/honeyant/honeyant"
)

// Level says which formats a writer may use. All members of a colony share one, which rises when
// all of them know the next; doc/format/README.md says what came with each. The zero Level is
// First.
type Level uint32

// Levels that brought something.
const (
	First   Level = 1 // what the first release reads and writes
	Longer  Level = 2 // messages and records may be longer than their reader knows
	Third   Level = 3 // what the third release reads and writes
	Fourth  Level = 4 // what the fourth release reads and writes
	Fifth   Level = 5 // what release 0.5.0 reads and writes
	Sixth   Level = 6 // what release 0.6.0 reads and writes
	Seventh Level = 7 // what release 0.7.0 reads and writes
	Eighth  Level = 8 // what release 0.8.0 reads and writes
	Ninth   Level = 9 // open: no release has it yet

	// Oldest is the lowest level that this program serves. It raises a lower one first.
	Oldest = Eighth

	// Newest is the highest level that this program knows.
	Newest = Ninth
)

// LevelOf returns the level of a colony by its map; First without one.
func LevelOf(m *honeyant.Map) Level {
	if m == nil {
		return First
	}
	return Level(m.FeatureLevel)
}

// Marshal encodes what fields names as the level has it. What Marshal without a level writes can
// never grow.
func (l Level) Marshal(fields func(*Codec)) []byte {
	b, _ := l.Encode(fields)
	return b
}

// Encode is Marshal, but refuses what a decoder would, as the function Encode does.
func (l Level) Encode(fields func(*Codec)) ([]byte, error) { return encode(max(l, First), fields) }

// Size returns the length and the error of Encode, and keeps no bytes.
func (l Level) Size(fields func(*Codec)) (int, error) {
	c := codecs.Get().(*Codec)
	c.level = max(l, First)
	fields(c)
	size, err := len(c.buf), c.err
	if cap(c.buf) <= keptBuffer {
		*c = Codec{buf: c.buf[:0]}
		codecs.Put(c)
	}
	return size, err
}

// Nested encodes what an encoder carries as bytes. A fault in it becomes the encoder's.
func (c *Codec) Nested(fields func(*Codec)) []byte {
	b, err := c.level.Encode(fields)
	if c.err == nil {
		c.err = err
	}
	return b
}

// Append is Marshal, but appends to buf.
func (l Level) Append(buf []byte, fields func(*Codec)) []byte {
	c := codecs.Get().(*Codec)
	kept := c.buf
	*c = Codec{buf: buf, level: max(l, First)}
	fields(c)
	c.ended()
	buf, *c = c.buf, Codec{buf: kept}
	codecs.Put(c)
	return buf
}

// Receive decodes a message. What follows the fields that are known here comes from a newer program
// and is skipped. Errors have Kind Corrupt.
func Receive(b []byte, fields func(*Codec)) error { return unmarshal(b, fields, (*Codec).Err) }

// Since begins the fields that came with a level:
//
//	if c.Since(feature.Tags) {
//		wire.Uint(c, &r.Added)
//	}
//
// An encoder writes them from that level on. A decoder always reads them: what the writer did not
// know is zero. They stand behind all older fields of the outermost message or record, never in an
// element of a list (see Extend).
func (c *Codec) Since(l Level) bool {
	if c.decoding {
		c.optional = true
		return true
	}
	switch {
	case c.level == 0:
		panic(fmt.Sprintf("wire: fields of level %d are written without a level: use Level.Marshal", l))
	case c.lists > 0:
		panic(fmt.Sprintf("wire: fields of level %d in an element of a list: use Extend", l))
	case l < c.since:
		panic(fmt.Sprintf("wire: fields of level %d behind those of level %d", l, c.since))
	}
	c.since = l
	if c.level < l && c.end == 0 {
		c.end = len(c.buf) + 1
	}
	return c.level >= l
}

// Level is that of an encoder, for what it carries as bytes.
func (c *Codec) Level() Level { return c.level }

// ended keeps a field from being written behind those of a later level, where an older reader would
// look for it.
func (c *Codec) ended() {
	if c.end != 0 && len(c.buf) >= c.end {
		panic(fmt.Sprintf("wire: a field of level %d or lower stands behind those of level %d", c.level, c.since))
	}
}

// Keep stands at the very end of a record. What a newer program has written behind the fields that
// are known here stays with the record, and is written back with it.
func (c *Codec) Keep(rest *string) {
	switch {
	case !c.decoding && *rest != "" && c.level == 0:
		panic("wire: a record is written without a level: use Level.Marshal")
	case !c.decoding && (c.level < Longer || c.end != 0): // the level was put back, by a backup of the metadata
	case !c.decoding:
		c.buf = append(c.buf, *rest...)
	case c.err == nil && c.pos < len(c.buf):
		*rest = string(c.Rest())
	default:
		*rest = ""
	}
}

// Extend gives the elements of a list that stands further up more fields, behind Since: an element
// has no end that a reader could see, so the list itself cannot grow. Each element's fields have a
// length here, and can grow by Since.
func Extend[T any](c *Codec, s []T, each func(*Codec, *T)) {
	n := uint64(len(s))
	Uint(c, &n)
	if c.decoding && n != uint64(len(s)) && n != 0 { // 0: the writer did not know them
		c.Failf("more about %d elements of a list of %d", n, len(s))
	}
	for i := range s {
		if !c.decoding {
			b := c.Nested(func(c *Codec) { each(c, &s[i]) })
			c.View(&b, len(b))
			continue
		}
		var b []byte
		if n > 0 {
			c.View(&b, len(c.buf))
		}
		if c.err != nil {
			return
		}
		element := Codec{buf: b, decoding: true, optional: true}
		each(&element, &s[i])
		c.err = element.err
	}
}
