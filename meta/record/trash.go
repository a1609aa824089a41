package record

import (
	"cmp"
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/acl"
)

// Trash is the state of a volume's trash. Without this record, deleted files are not kept.
type Trash struct {
	MaxFiles uint64 // deletions bypass the trash while it has this many inodes
	UID      uint32 // the user who may read Dir
	Suffix   string // added to the names in Dir, so that its paths cannot be guessed

	Dir         honeyant.Ino // honeyant.TrashDir; 0: not made yet
	Last, Shown uint64       // IDs: the newest entry, and the newest that Dir shows
	Used        TrashUsage
	Dirs        uint64 // number of directories below Dir

	Evicted   uint64 // bytes recently purged for lack of space
	EvictedAt int64  // Unix seconds

	// From level 4 on.
	Index    TrashIndex
	EarlyAt  int64 // when an entry last left early, in Unix seconds
	EarlyWhy Early

	rest string // see wire.Codec.Keep
}

// TrashUsage sums up entries of the trash.
type TrashUsage struct {
	Files  uint64
	Bytes  uint64 // in chunks
	Inline uint64 // in the metadata
}

// Add adds b, multiplied by sign.
func (u *TrashUsage) Add(b TrashUsage, sign int64) {
	u.Files += uint64(sign) * b.Files
	u.Bytes += uint64(sign) * b.Bytes
	u.Inline += uint64(sign) * b.Inline
}

// Fields encodes or decodes.
func (t *Trash) Fields(c *wire.Codec) {
	Version(c, "trash")
	wire.Uint(c, &t.MaxFiles)
	wire.Uint(c, &t.UID)
	c.String(&t.Suffix, 64)
	wire.Uint(c, &t.Dir)
	wire.Uint(c, &t.Last)
	wire.Uint(c, &t.Shown)
	wire.Uint(c, &t.Used.Files)
	wire.Uint(c, &t.Used.Bytes)
	wire.Uint(c, &t.Used.Inline)
	wire.Uint(c, &t.Dirs)
	wire.Uint(c, &t.Evicted)
	wire.Int(c, &t.EvictedAt)
	if c.Since(feature.TrashIndex) {
		t.Index.fields(c)
		wire.Int(c, &t.EarlyAt)
		wire.Uint(c, &t.EarlyWhy)
	}
	c.Keep(&t.rest)
}

// MaxTrashPath is the longest path that the trash keeps, in bytes.
const MaxTrashPath = 16 << 10

// TrashLimits returns the bytes and the directories that a path in the trash may have at a level.
func TrashLimits(l wire.Level) (size, depth int) {
	if l < feature.LongTrashPaths {
		return 4096, 256
	}
	return MaxTrashPath, 2048
}

// trashPathLimit keeps an encoder within what all programs of its level can read.
func trashPathLimit(c *wire.Codec) int {
	if c.Decoding() {
		return MaxTrashPath
	}
	size, _ := TrashLimits(c.Level())
	return size
}

// Deleted is an entry of the trash. An orphan that will enter the trash has one as its record.
type Deleted struct {
	Path    string // from the root of the volume, when it was deleted
	At      honeyant.Time
	Expires int64        // Unix seconds
	Ino     honeyant.Ino // the original number; the trash keeps it as Ino.ForSnapshot()
	Link    bool         // the inode had other names, so only the name is kept
	Mode    uint32
	UID     uint32
	Size    uint64
	Bytes   uint64 // see TrashUsage
	Inline  uint64

	Dir  honeyant.Ino // its directory under .trash; 0: none
	Name string       // its name in Dir

	Origin *Origin // nil: it was deleted before level 3

	rest string // see wire.Codec.Keep
}

// IsDir reports whether it was a directory.
func (d *Deleted) IsDir() bool { return d.Mode&honeyant.ModeType == honeyant.ModeDir }

// Usage returns what the entry adds to the trash.
func (d *Deleted) Usage() TrashUsage { return TrashUsage{1, d.Bytes, d.Inline} }

// Fields encodes or decodes.
func (d *Deleted) Fields(c *wire.Codec) {
	c.String(&d.Path, trashPathLimit(c))
	wire.Time(c, &d.At)
	wire.Int(c, &d.Expires)
	wire.Uint(c, &d.Ino)
	c.Bool(&d.Link)
	wire.Uint(c, &d.Mode)
	wire.Uint(c, &d.UID)
	wire.Uint(c, &d.Size)
	wire.Uint(c, &d.Bytes)
	wire.Uint(c, &d.Inline)
	wire.Uint(c, &d.Dir)
	c.String(&d.Name, honeyant.MaxName)
	if c.Since(feature.TrashOrigins) {
		known := d.Origin != nil
		if c.Bool(&known); c.Decoding() {
			d.Origin = nil
		}
		if known {
			d.Origin = cmp.Or(d.Origin, new(Origin))
			d.Origin.fields(c)
		}
	}
	c.Keep(&d.rest)
}

// Origin is what a restore must know of the place and the moment of a deletion.
type Origin struct {
	Parent    honeyant.Ino
	ParentUID uint32
	Gates     acl.Gates // from the root down to Parent
	Mtime     honeyant.Time
	Spent     bool // a journal whose database was open: deleting it has ended a transaction
	Carried   bool // from the page's own trash: it stays until it expires

	// What was set on a directory itself.
	Policy string // its record
	Limit  Amount
}

// MaxGates bounds the gates of an Origin, and MaxGateBytes their ACLs together.
const (
	MaxGates     = 32
	MaxGateBytes = 4 << 10
)

// LimitGates lets the strictest gate stand for all if they are too many to keep.
func (o *Origin) LimitGates() {
	if len(o.Gates) > MaxGates || o.Size()-len(o.Policy) > MaxGateBytes {
		o.Gates = acl.Gates{{Mode: 0o700}}
	}
}

func (o *Origin) fields(c *wire.Codec) {
	wire.Uint(c, &o.Parent)
	wire.Uint(c, &o.ParentUID)
	wire.Slice(c, (*[]acl.Gate)(&o.Gates), MaxGates, func(c *wire.Codec, g *acl.Gate) {
		wire.Uint(c, &g.UID)
		wire.Uint(c, &g.GID)
		wire.Uint(c, &g.Mode)
		c.String(&g.ACL, MaxGateBytes)
	})
	wire.Time(c, &o.Mtime)
	c.Bool(&o.Spent)
	c.Bool(&o.Carried)
	c.String(&o.Policy, 1<<16)
	o.Limit.Fields(c)
}

// Size returns the bytes of its variable parts.
func (o *Origin) Size() (n int) {
	for _, g := range o.Gates {
		n += 8 + len(g.ACL)
	}
	return n + len(o.Policy)
}

// TrashKey returns the key of a volume's Trash.
func TrashKey(v honeyant.VolumeID) []byte { return VolumeKey(TabTrash, v, 0) }

// DeletedKey returns the key of an entry of the trash.
func DeletedKey(v honeyant.VolumeID, id uint64) []byte {
	return binary.BigEndian.AppendUint64(VolumeKey(TabDeleted, v, 8), id)
}
