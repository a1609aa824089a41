package record

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// The kinds of keys in TabTrashIndex, from level 4 on. The first two live as long as their entry.
// The notes stay until they expire.
const (
	TrashByPath   = 'p' // path, 0, ID -> TrashOwners
	TrashByExpiry = 'e' // expires, ID -> empty
	TrashDue      = 'n' // time, kind and rest of a note's key -> empty: look at that note then

	NotePlace   = 'd' // ino, path: entries were deleted from that directory while it had that path
	NoteLink    = 'h' // ino: an entry is only a name of that inode
	NoteLoss    = 'l' // path of a directory with a slash, 0, uid: entries have left it early
	NoteRestore = 'u' // path, 0, user: a restore has begun and not ended
)

// TrashIndexKey returns a key in TabTrashIndex, or a prefix of such keys.
func TrashIndexKey(v honeyant.VolumeID, kind byte, rest string) []byte {
	return append(append(VolumeKey(TabTrashIndex, v, 1+len(rest)), kind), rest...)
}

// TrashIndexHead is the length of a TrashIndexKey without its rest.
const TrashIndexHead = 6

// Number returns n as a part of a key.
func Number[T ~uint64 | ~int64](n T) string {
	return string(binary.BigEndian.AppendUint64(nil, uint64(max(n, 0))))
}

// Numbered returns a part of a key that sorts by path, and then by n.
func Numbered(path string, n uint64) string { return path + "\x00" + Number(n) }

// SplitNumbered reverses Numbered.
func SplitNumbered(rest string) (path string, n uint64) {
	return rest[:len(rest)-9], binary.BigEndian.Uint64([]byte(rest[len(rest)-8:]))
}

// TrashIndex sums up the entries that are in the index.
type TrashIndex struct {
	On      bool   // there is an index
	Last    uint64 // the entries up to this ID are in it
	Size    uint64 // of their files
	Carried TrashUsage
}

// Add counts an entry, multiplied by sign.
func (x *TrashIndex) Add(d *Deleted, sign int64) {
	if !d.Link {
		x.Size += uint64(sign) * d.Size
	}
	if d.Origin != nil && d.Origin.Carried {
		x.Carried.Add(d.Usage(), sign)
	}
}

func (x *TrashIndex) fields(c *wire.Codec) {
	c.Bool(&x.On)
	wire.Uint(c, &x.Last)
	wire.Uint(c, &x.Size)
	wire.Uint(c, &x.Carried.Files)
	wire.Uint(c, &x.Carried.Bytes)
	wire.Uint(c, &x.Carried.Inline)
}

// TrashOwners are the two users who may see an entry. With them a search skips those of others.
type TrashOwners struct {
	UID, ParentUID uint32
}

// Owners returns who may see the entry.
func (d *Deleted) Owners() TrashOwners {
	if d.Origin == nil {
		return TrashOwners{d.UID, d.UID}
	}
	return TrashOwners{d.UID, d.Origin.ParentUID}
}

// Has reports whether uid is one of them.
func (o TrashOwners) Has(uid uint32) bool { return uid == o.UID || uid == o.ParentUID }

// Fields encodes or decodes.
func (o *TrashOwners) Fields(c *wire.Codec) {
	wire.Uint(c, &o.UID)
	wire.Uint(c, &o.ParentUID)
	c.Keep(new(string))
}

// Early tells why entries left the trash before they expired, or never entered it.
type Early uint8

// The reasons. Zero: an entry has expired, or a user has purged it.
const (
	EarlyStores   Early = iota + 1 // a store is short of space
	EarlyMetadata                  // a disk with metadata is
	EarlyCount                     // the trash has too many entries
	EarlyUnfit                     // the entry is too large for the trash
)

// TrashNote is a note in the index. Each kind uses only some of the fields.
type TrashNote struct {
	Expires, Due int64 // Unix seconds; Due is that of its TrashDue key

	ID  uint64       // NotePlace: the newest entry
	Ino honeyant.Ino // NoteLink: the number with which the inode was restored; 0: it was not

	First, Last int64  // NoteLoss, NoteRestore: when the entries were deleted, in Unix nanoseconds
	Files       uint64 // NoteLoss: how many
	ParentUID   uint32 // NoteLoss
	Asked, To   string // NoteRestore: the destination as it was given, and as it was chosen
}

// Fields encodes or decodes.
func (n *TrashNote) Fields(c *wire.Codec) {
	wire.Int(c, &n.Expires)
	wire.Int(c, &n.Due)
	wire.Uint(c, &n.ID)
	wire.Uint(c, &n.Ino)
	wire.Int(c, &n.First)
	wire.Int(c, &n.Last)
	wire.Uint(c, &n.Files)
	wire.Uint(c, &n.ParentUID)
	c.String(&n.Asked, trashPathLimit(c)+trashKeyRoom)
	c.String(&n.To, trashPathLimit(c)+trashKeyRoom)
	c.Keep(new(string))
}

// MaxTrashKey bounds the keys of the index.
const MaxTrashKey = MaxTrashPath + trashKeyRoom

// trashKeyRoom is what a key may have besides a path.
const trashKeyRoom = 64
