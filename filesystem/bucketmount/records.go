package bucketmount

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	hashMask = 1<<48 - 1 // the part of an inode number that comes from its identity
	maxText  = 1 << 16   // of what a server sends as a key, ETag or token
)

func key(table byte, ino honeyant.Ino) []byte {
	return binary.BigEndian.AppendUint64([]byte{table}, uint64(ino))
}

func inodeKey(ino honeyant.Ino) []byte              { return key('i', ino) }
func dirKey(ino honeyant.Ino) []byte                { return key('d', ino) }
func entryKey(dir honeyant.Ino, name string) []byte { return append(key('e', dir), name...) }
func pageKey(dir honeyant.Ino, number uint32) []byte {
	return binary.BigEndian.AppendUint32(key('p', dir), number)
}

// inode is a directory, or one version of an object.
type inode struct {
	Ino, Parent, Root honeyant.Ino
	Key               string // of a directory: empty, or ending with a slash
	ETag              string
	Size              uint64
	Modified          int64 // in seconds, which is all that HEAD tells
	Gone              bool  // a read found another version
}

func (in *inode) fields(c *wire.Codec) {
	wire.Uint(c, &in.Ino)
	wire.Uint(c, &in.Parent)
	wire.Uint(c, &in.Root)
	c.String(&in.Key, maxText)
	c.String(&in.ETag, maxText)
	wire.Uint(c, &in.Size)
	wire.Int(c, &in.Modified)
	c.Bool(&in.Gone)
}

func (in *inode) isDir() bool { return in.Key == "" || strings.HasSuffix(in.Key, "/") }

func (in *inode) child(o bucket.Object) inode {
	return inode{Parent: in.Ino, Root: in.Root, Key: o.Key, ETag: o.ETag, Size: uint64(max(0, o.Size)), Modified: o.Modified.Unix()}
}

// identity returns the same for equal content. Without an ETag, the time has to tell versions
// apart.
func (in *inode) identity() []byte {
	id := fmt.Appendf(nil, "%d %q %q %d ", in.Root, in.Key, in.ETag, in.Size)
	if in.ETag == "" {
		id = fmt.Appendf(id, "%d ", in.Modified)
	}
	return id
}

// addInode numbers and stores an inode. Nodes agree on the number unless two hashes collide.
func (tx *tx) addInode(in *inode) {
	id := in.identity()
	sum := sha256.Sum256(id)
	for hash := binary.BigEndian.Uint64(sum[:]); ; hash++ {
		in.Ino = meta.LinkedBit | honeyant.Ino(hash&hashMask)
		var old inode
		found := tx.get(inodeKey(in.Ino), &old)
		if old == *in {
			return
		}
		if !found || bytes.Equal(old.identity(), id) {
			tx.put(inodeKey(in.Ino), in)
			return
		}
	}
}

// entry is what a name stood for. Times here and below are nanoseconds since 1970.
type entry struct {
	Ino   honeyant.Ino // 0: nothing
	Asked int64
}

func (e *entry) fields(c *wire.Codec) {
	wire.Uint(c, &e.Ino)
	wire.Int(c, &e.Asked)
}

// directory is the state of a directory's listings.
type directory struct {
	Oldest, Newest uint32 // pages in the catalog
	Head           uint32 // first page of the newest chain
	Listed         int64  // when that chain began
	Complete       bool   // it has its last page
	Rechecks       uint32 // lookups in a row that had to ask
	Rechecked      int64  // when the last one did
}

func (d *directory) fields(c *wire.Codec) {
	wire.Uint(c, &d.Oldest)
	wire.Uint(c, &d.Newest)
	wire.Uint(c, &d.Head)
	wire.Int(c, &d.Listed)
	c.Bool(&d.Complete)
	wire.Uint(c, &d.Rechecks)
	wire.Int(c, &d.Rechecked)
}

// page is one answer to a listing.
type page struct {
	Number, Next  uint32 // Next is 0 until it is fetched
	Listed, Asked int64  // for the chain's first page, and for this one
	Token         string // for the next page; empty on the last
	Entries       []listed
}

type listed struct {
	Name string
	Ino  honeyant.Ino
	Type uint32
}

func (p *page) fields(c *wire.Codec) {
	wire.Uint(c, &p.Number)
	wire.Uint(c, &p.Next)
	wire.Int(c, &p.Listed)
	wire.Int(c, &p.Asked)
	c.String(&p.Token, maxText)
	wire.Slice(c, &p.Entries, 1<<placeBits, func(c *wire.Codec, l *listed) {
		c.String(&l.Name, honeyant.MaxName)
		wire.Uint(c, &l.Ino)
		wire.Uint(c, &l.Type)
	})
}
