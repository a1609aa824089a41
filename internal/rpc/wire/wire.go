// Package wire is the one binary encoding of Honeyant: varints, length-prefixed bytes
// and lists. A structure writes one method that names its fields, and that method both
// encodes and decodes, so the two directions cannot drift apart:
//
//	func (r *Rename) fields(c *wire.Codec) {
//		wire.Uint(c, &r.Parent)
//		c.String(&r.Name, honeyant.MaxName)
//	}
//
// Decoding never panics and never allocates more than the input could hold; the first
// fault sticks and Err tells it. A structure is only ever extended at its end, by fields
// behind Since: doc/format/README.md says how.
//
// The limits of lengths and counts hold in both directions. Encode reports a value beyond one.
// Marshal does not, so it is only for values that are known to be within them.
package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
)

// Codec is an encoder or a decoder, depending on how it was made. Not for concurrent use.
type Codec struct {
	buf      []byte
	pos      int
	decoding bool
	optional bool // a decoder is behind Since: what is not there is zero
	err      error

	// Of an encoder; see Since.
	level Level // 0: none was told
	since Level // of the fields that are written
	end   int   // 1 + where fields of later levels would begin, 0: none were left out
	lists int   // how deep it is in lists
}

// NewEncoder appends to buf, which may be nil.
func NewEncoder(buf []byte) *Codec { return &Codec{buf: buf} }

// NewDecoder reads b and keeps references to it: Bytes returns copies, View does not.
func NewDecoder(b []byte) *Codec { return &Codec{buf: b, decoding: true} }

// codecs are kept from one record to the next: each would else be made anew, and its buffer grow
// several times.
var codecs = sync.Pool{New: func() any { return new(Codec) }}

// keptBuffer is the largest buffer that is kept, in bytes: records are smaller, frames of the
// network are not.
const keptBuffer = 4 << 10

// Marshal encodes what fields names, for what never grows: messages and records of the colony have
// a Level.
func Marshal(fields func(*Codec)) []byte {
	b, _ := encode(0, fields)
	return b
}

// Encode is Marshal, but refuses what a decoder would. Errors: NameTooLong for a string, else
// Invalid.
func Encode(fields func(*Codec)) ([]byte, error) { return encode(0, fields) }

func encode(l Level, fields func(*Codec)) ([]byte, error) {
	c := codecs.Get().(*Codec)
	c.level = l
	fields(c)
	c.ended()
	b, err := c.buf, c.err
	if cap(b) > keptBuffer {
		*c = Codec{}
	} else {
		b = bytes.Clone(b)
		*c = Codec{buf: c.buf[:0]}
	}
	codecs.Put(c)
	return b, err
}

// Unmarshal decodes b, all of it. Errors have Kind Corrupt.
func Unmarshal(b []byte, fields func(*Codec)) error { return unmarshal(b, fields, (*Codec).Done) }

func unmarshal(b []byte, fields func(*Codec), end func(*Codec) error) error {
	c := codecs.Get().(*Codec)
	kept := c.buf
	*c = Codec{buf: b, decoding: true}
	fields(c)
	err := end(c)
	*c = Codec{buf: kept}
	codecs.Put(c)
	return err
}

// Decoding tells the direction.
func (c *Codec) Decoding() bool { return c.decoding }

// Encoded returns what an encoder has written.
func (c *Codec) Encoded() []byte { return c.buf }

// Err is the first fault.
func (c *Codec) Err() error { return c.err }

// Done is Err, or a fault if a decoder has bytes left over.
func (c *Codec) Done() error {
	if c.err == nil && c.decoding && c.pos != len(c.buf) {
		c.Failf("%d bytes left over", len(c.buf)-c.pos)
	}
	return c.err
}

// missing reports whether a decoder looks for a field that the writer did not know.
func (c *Codec) missing() bool { return c.optional && c.pos == len(c.buf) }

// More tells a decoder whether bytes are left, for fields that were added before the first release;
// an encoder always writes.
func (c *Codec) More() bool { return !c.decoding || c.err == nil && c.pos < len(c.buf) }

// Rest hands the decoder's remaining bytes over (no copy) and consumes them.
func (c *Codec) Rest() []byte {
	b := c.buf[c.pos:]
	c.pos = len(c.buf)
	return b
}

// Failf records a fault, if it is the first. A decoder's has Kind Corrupt, an encoder's Invalid.
func (c *Codec) Failf(format string, args ...any) {
	switch {
	case c.err != nil:
	case c.decoding:
		c.err = honeyant.E("wire.Decode", honeyant.Corrupt, "", fmt.Errorf(format, args...))
	default:
		c.err = honeyant.E("wire.Encode", honeyant.Invalid, "", fmt.Errorf(format, args...))
	}
}

// Uint is an unsigned varint (LEB128, as encoding/binary).
func Uint[T ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uint](c *Codec, v *T) {
	if !c.decoding {
		c.buf = binary.AppendUvarint(c.buf, uint64(*v))
		return
	}
	if c.err != nil {
		return
	}
	if c.pos < len(c.buf) && c.buf[c.pos] < 0x80 { // most numbers take one byte
		*v = T(c.buf[c.pos])
		c.pos++
		return
	}
	x, n := binary.Uvarint(c.buf[c.pos:])
	if n <= 0 {
		if c.missing() {
			*v = 0
			return
		}
		c.Failf("bad varint at %d", c.pos)
		return
	}
	if uint64(T(x)) != x {
		c.Failf("number %d too large at %d", x, c.pos)
		return
	}
	c.pos += n
	*v = T(x)
}

// Int is a signed varint (zigzag).
func Int[T ~int8 | ~int16 | ~int32 | ~int64 | ~int](c *Codec, v *T) {
	x := uint64(int64(*v)<<1) ^ uint64(int64(*v)>>63)
	Uint(c, &x)
	if c.decoding && c.err == nil {
		s := int64(x>>1) ^ -int64(x&1)
		if int64(T(s)) != s {
			c.Failf("number %d too large at %d", s, c.pos)
			return
		}
		*v = T(s)
	}
}

// Bool is one byte, 0 or 1.
func (c *Codec) Bool(v *bool) {
	var b uint8
	if *v {
		b = 1
	}
	Uint(c, &b)
	if c.decoding && c.err == nil {
		if b > 1 {
			c.Failf("bad bool %d", b)
		}
		*v = b == 1
	}
}

// Fixed is len(b) bytes as they are.
func (c *Codec) Fixed(b []byte) {
	if !c.decoding {
		c.buf = append(c.buf, b...)
		return
	}
	if c.err != nil {
		return
	}
	if len(c.buf)-c.pos < len(b) {
		if c.missing() {
			clear(b)
			return
		}
		c.Failf("short input at %d", c.pos)
		return
	}
	c.pos += copy(b, c.buf[c.pos:])
}

// View is a length and bytes; a decoder's result aliases its input. Empty decodes as nil.
func (c *Codec) View(b *[]byte, limit int) {
	n := uint64(len(*b))
	Uint(c, &n)
	if !c.decoding {
		if len(*b) > limit {
			c.Failf("a value has %d bytes; the limit is %d", n, limit)
		}
		if len(c.buf)+len(*b) > cap(c.buf) { // append grows large buffers by a quarter only
			c.buf = slices.Grow(c.buf, max(len(*b), len(c.buf)))
		}
		c.buf = append(c.buf, *b...)
		return
	}
	if c.err != nil {
		return
	}
	if n > uint64(limit) || n > uint64(len(c.buf)-c.pos) {
		c.Failf("length %d over the limit %d or the input at %d", n, limit, c.pos)
		return
	}
	*b = nil
	if n > 0 {
		*b = c.buf[c.pos : c.pos+int(n) : c.pos+int(n)]
	}
	c.pos += int(n)
}

// Bytes is View, but a decoder's result is a copy.
func (c *Codec) Bytes(b *[]byte, limit int) {
	c.View(b, limit)
	if c.decoding && *b != nil {
		*b = append([]byte(nil), *b...)
	}
}

// String is a length and bytes.
func (c *Codec) String(s *string, limit int) {
	if !c.decoding {
		n := uint64(len(*s))
		Uint(c, &n)
		if len(*s) > limit && c.err == nil {
			c.err = honeyant.E("wire.Encode", honeyant.NameTooLong, "", fmt.Errorf("a name or text has %d bytes; the limit is %d", n, limit))
		}
		c.buf = append(c.buf, *s...)
		return
	}
	var b []byte
	c.View(&b, limit)
	*s = string(b)
}

// Slice is a count and that many elements; limit bounds the count. Empty decodes as nil.
func Slice[T any](c *Codec, s *[]T, limit int, each func(*Codec, *T)) {
	n := uint64(len(*s))
	Uint(c, &n)
	if !c.decoding {
		if len(*s) > limit {
			c.Failf("a list has %d entries; the limit is %d", n, limit)
		}
		c.lists++
		for i := range *s {
			each(c, &(*s)[i])
		}
		c.lists--
		return
	}
	*s = nil
	if c.err != nil {
		return
	}
	// An element takes a byte at least, so a lying count cannot make us allocate.
	if n > uint64(limit) || n > uint64(len(c.buf)-c.pos) {
		c.Failf("count %d over the limit %d or the input at %d", n, limit, c.pos)
		return
	}
	if n > 0 { // at once, but for lists that only claim to be long
		*s = make([]T, 0, min(n, 1024))
	}
	for i := range n {
		var zero T
		*s = append(*s, zero) // decoding a variable would allocate it
		if each(c, &(*s)[i]); c.err != nil {
			*s = (*s)[:i]
			return
		}
	}
}

// The vocabulary's own structures.

// Chunk is a chunk ID.
func Chunk(c *Codec, id *honeyant.ChunkID) { c.Fixed(id[:]) }

// Time is a honeyant.Time.
func Time(c *Codec, t *honeyant.Time) {
	Int(c, &t.Sec)
	Uint(c, &t.Nsec)
}

// Attr is a honeyant.Attr.
func Attr(c *Codec, a *honeyant.Attr) {
	Uint(c, &a.Ino)
	Uint(c, &a.Mode)
	Uint(c, &a.Nlink)
	Uint(c, &a.UID)
	// Attributes are nested in messages and cannot grow. Quotas exist only from level 2 on, and
	// trees from level 3 on.
	group := uint64(a.Tree)<<32 | uint64(a.GID)
	if Uint(c, &group); c.decoding {
		a.Tree, a.GID = honeyant.TreeID(group>>32), uint32(group)
	}
	both := uint64(a.Quota)<<32 | uint64(a.Rdev)
	if Uint(c, &both); c.decoding {
		a.Quota, a.Rdev = honeyant.QuotaID(both>>32), uint32(both)
	}
	Uint(c, &a.Size)
	Uint(c, &a.Blocks)
	Time(c, &a.Atime)
	Time(c, &a.Mtime)
	Time(c, &a.Ctime)
	Uint(c, &a.Version)
}

// Replica is a honeyant.Replica.
func Replica(c *Codec, r *honeyant.Replica) {
	Uint(c, &r.Store)
	Uint(c, &r.Generation)
}

// Sum is a honeyant.ChunkSum.
func Sum(c *Codec, s *honeyant.ChunkSum) {
	Uint(c, &s.Length)
	Uint(c, &s.CRC)
}

// ChunkRef is a honeyant.ChunkRef.
func ChunkRef(c *Codec, r *honeyant.ChunkRef) {
	Chunk(c, &r.ID)
	Sum(c, &r.Sum)
	Slice(c, &r.Replicas, 64, Replica)
}

// Extent is a honeyant.Extent.
func Extent(c *Codec, e *honeyant.Extent) {
	Uint(c, &e.Offset)
	Uint(c, &e.Length)
	Chunk(c, &e.Chunk)
	Uint(c, &e.ChunkOffset)
	c.Bytes(&e.Inline, honeyant.InlineLimit)
}

// Node is a honeyant.Node.
func Node(c *Codec, n *honeyant.Node) {
	Uint(c, &n.ID)
	c.String(&n.Name, 255)
	c.String(&n.Address, 300)
	c.String(&n.Zone, 255)
	Uint(c, &n.State)
	role := n.Role
	if n.Client {
		role |= clientFlag
	}
	farFlagged(c, &role, &n.Far)
	if c.Decoding() {
		n.Role, n.Client = role&^clientFlag, role&clientFlag != 0
	}
}

// clientFlag marks a client in its role. Only level 5 has such.
const clientFlag = 1 << 5

// farFlag marks a far node in its role, and a far store in its state. Only level 3 has such.
const farFlag = 1 << 6

func farFlagged[T ~uint8](c *Codec, value *T, far *bool) {
	both := *value
	if *far {
		both |= farFlag
	}
	if Uint(c, &both); c.Decoding() {
		*value, *far = both&^farFlag, both&farFlag != 0
	}
}

// FarPlace is a honeyant.FarPlace.
func FarPlace(c *Codec, f *honeyant.FarPlace) {
	c.String(&f.Zone, 255)
	Uint(c, &f.Bucket)
}

// Store is a honeyant.Store.
func Store(c *Codec, s *honeyant.Store) {
	Uint(c, &s.ID)
	Uint(c, &s.Node)
	farFlagged(c, &s.State, &s.Far)
	Int(c, &s.Capacity)
	Int(c, &s.Used)
	Int(c, &s.Available)
}

// Map is a honeyant.Map.
func Map(c *Codec, m *honeyant.Map) {
	c.String(&m.Cluster, 64)
	Uint(c, &m.Version)
	Uint(c, &m.Incarnation)
	Uint(c, &m.FeatureLevel)
	Uint(c, &m.Epoch)
	Uint(c, &m.Leader)
	Slice(c, &m.Nodes, limit.MaxMachines, Node)
	Slice(c, &m.Stores, limit.MaxStores, Store)
}

// withBuckets is a flag in a policy's placement: three more fields follow. A policy stands inside
// other structures, where Since cannot be used; only level 2 has buckets to name.
const withBuckets honeyant.PlacementKind = 1 << 6

// withSyncNames is another such flag, of level 3. No field follows.
const withSyncNames honeyant.PlacementKind = 1 << 5

// withFar is a third one, of level 3. A far place follows.
const withFar honeyant.PlacementKind = 1 << 4

// withLazyNames is a fourth one, of level 6. No field follows.
const withLazyNames honeyant.PlacementKind = 1 << 3

// Policy is a honeyant.Policy.
func Policy(c *Codec, p *honeyant.Policy) {
	Uint(c, &p.Copies)
	Uint(c, &p.MinCopies)
	placement := p.Placement
	if p.Bucket != 0 || p.Tier != 0 || p.After != 0 {
		placement |= withBuckets
	}
	if p.SyncNames {
		placement |= withSyncNames
	}
	if p.LazyNames {
		placement |= withLazyNames
	}
	if !p.Far.IsZero() {
		placement |= withFar
	}
	Uint(c, &placement)
	if c.Decoding() {
		p.Placement, p.Bucket, p.Tier, p.After = placement&^(withBuckets|withSyncNames|withLazyNames|withFar), 0, 0, 0
		p.SyncNames, p.Far = placement&withSyncNames != 0, honeyant.FarPlace{}
		p.LazyNames = placement&withLazyNames != 0
	}
	if placement&withBuckets != 0 {
		Uint(c, &p.Bucket)
		Uint(c, &p.Tier)
		Int(c, &p.After)
	}
	if placement&withFar != 0 {
		FarPlace(c, &p.Far)
	}
	Slice(c, &p.Pinned, 1000, func(c *Codec, s *honeyant.StoreID) { Uint(c, s) })
}
