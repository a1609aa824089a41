package record

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Tags counts references to policies, each named by its directory (0: the volume's default).
//
// An inode and a chunk have one policy in PolicyAt. A name or an extent that needs another carries
// tags, and its inode or chunk counts them. So each knows the policies of all its users, without a
// way back to them. Most records have no tags. It is a string to keep the records comparable.
type Tags string

const (
	// MaxTags bounds the policies that one inode or chunk tells apart. Further ones count as
	// AnyPolicy.
	MaxTags = 16
	// AnyPolicy stands for the most copies that a policy of the volume asks for.
	AnyPolicy = honeyant.Ino(math.MaxUint64)
)

func appendTag(b []byte, at honeyant.Ino, n int64) []byte {
	return binary.AppendVarint(binary.AppendUvarint(b, uint64(at)), n)
}

// All yields the policies in ascending order, each with its count.
func (t Tags) All() iter.Seq2[honeyant.Ino, int64] {
	return func(yield func(honeyant.Ino, int64) bool) {
		for b := []byte(t); len(b) > 0; {
			at, i := binary.Uvarint(b)
			if i <= 0 {
				return
			}
			n, j := binary.Varint(b[i:])
			if j <= 0 || !yield(honeyant.Ino(at), n) {
				return
			}
			b = b[i+j:]
		}
	}
}

// Policies lists the policies in ascending order.
func (t Tags) Policies() (list []honeyant.Ino) {
	for at := range t.All() {
		list = append(list, at)
	}
	return list
}

// Total returns the sum of the counts.
func (t Tags) Total() (sum int64) {
	for _, n := range t.All() {
		sum += n
	}
	return sum
}

// Plus returns t with u added so many times. A count may become negative.
func (t Tags) Plus(u Tags, times int64) Tags {
	if u == "" {
		return t
	}
	counts := map[honeyant.Ino]int64{}
	for at, n := range t.All() {
		counts[at] = n
	}
	for at, n := range u.All() {
		counts[at] += n * times
	}
	var b []byte
	for _, at := range sortedSet(append(t.Policies(), u.Policies()...)) {
		if counts[at] != 0 {
			b = appendTag(b, at, counts[at])
		}
	}
	return Tags(b)
}

// For returns the tags of a user that needs these policies, in a record that has home as its
// PolicyAt and counts t.
func (t Tags) For(needs []honeyant.Ino, home honeyant.Ino) Tags {
	if len(needs) == 1 && needs[0] == home {
		return ""
	}
	known := t.Policies()
	needs = slices.Clone(needs)
	for i, at := range needs {
		switch {
		case slices.Contains(known, at):
		case len(known) < MaxTags:
			known = append(known, at)
		default:
			needs[i] = AnyPolicy
		}
	}
	var b []byte
	for _, at := range sortedSet(needs) {
		b = appendTag(b, at, 1)
	}
	return Tags(b)
}

// Or lists the policies of a name or an extent whose inode or chunk has home as its PolicyAt.
func (t Tags) Or(home honeyant.Ino) []honeyant.Ino {
	if t == "" {
		return []honeyant.Ino{home}
	}
	return t.Policies()
}

func sortedSet(list []honeyant.Ino) []honeyant.Ino {
	slices.Sort(list)
	return slices.Compact(list)
}

// Fields encodes or decodes.
func (t *Tags) Fields(c *wire.Codec) { c.String((*string)(t), 1<<10) }

// last encodes or decodes tags that end a record, which omits them if it can.
func (t *Tags) last(c *wire.Codec, rest string) {
	if (c.Decoding() || *t != "" || rest != "") && c.Since(feature.Tags) {
		t.Fields(c)
	}
}

// Policies lists the policies of the inode's names in ascending order.
func (i *Inode) Policies() []honeyant.Ino {
	return sortedSet(append(i.Names.Policies(), i.PolicyAt))
}

// Policies lists the policies of the chunk's extents in ascending order.
func (r *Chunk) Policies() []honeyant.Ino {
	if r.Tags != "" && r.Tagged == r.Count {
		return r.Tags.Policies()
	}
	return sortedSet(append(r.Tags.Policies(), r.PolicyAt))
}
