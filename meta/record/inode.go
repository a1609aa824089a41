package record

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
)

// DataID identifies the set of extents that make up a file's content. An inode that is emptied or
// replaced gets a new one, and the old one is freed in steps (rule 24). IDs are never reused.
type DataID uint64

// Inode is the stored form of an inode. Each record begins with its version, so that later format
// levels can add fields (rule 34).
type Inode struct {
	Attr     honeyant.Attr
	Data     DataID       // of regular files
	Parent   honeyant.Ino // of directories; the root is its own
	PolicyAt honeyant.Ino // directory whose policy applies; 0: the volume's default
	Target   string       // of symlinks
	Name     string       // of directories: the one name they have in Parent
	Marks    Marks        // which extended attributes it has
	Covered  uint64       // bytes that extents cover, including those hidden by a cut

	// The floor describes a pending cut: a truncation whose extents are not freed yet. Extents with
	// a version up to FloorVersion are visible only below FloorOffset. FloorVersion is 0 if no cut
	// is pending.
	FloorOffset  uint64
	FloorVersion uint64

	QuotaRoot bool  // of directories: Attr.Quota was set here
	Retention int64 // of directories: seconds in the trash; 0: inherit; negative: none

	XattrBytes uint64 // names and values of its extended attributes; 0 if all are from before level 3
	Staged     uint64 // bytes at the start of a file that its quota does not count yet

	Names Tags // of its names that have one; the others have PolicyAt

	// Only appends led from version GrownFrom to GrownTo. Any other change raises Attr.Version
	// beyond that, so it need not know of these.
	GrownFrom, GrownTo uint64

	// FirstIno is the first of the files that were replaced, each by a rename of the next over it,
	// up to this one. It is 0 if this one has replaced none. Programs save files that way.
	FirstIno honeyant.Ino

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (i *Inode) Fields(c *wire.Codec) {
	version := uint8(1)
	wire.Uint(c, &version)
	if version != 1 {
		c.Failf("inode record version %d", version)
		return
	}
	wire.Attr(c, &i.Attr)
	wire.Uint(c, &i.Data)
	wire.Uint(c, &i.Parent)
	wire.Uint(c, &i.PolicyAt)
	c.String(&i.Target, honeyant.MaxSymlink)
	c.String(&i.Name, honeyant.MaxName)
	wire.Uint(c, &i.Marks)
	wire.Uint(c, &i.Covered)
	wire.Uint(c, &i.FloorOffset)
	wire.Uint(c, &i.FloorVersion)
	if c.Since(feature.Quotas) {
		c.Bool(&i.QuotaRoot)
		wire.Int(c, &i.Retention)
	}
	saved := c.Decoding() || i.FirstIno != 0 || i.rest != ""
	grown := saved || i.GrownTo != 0
	if (grown || i.Names != "" || i.XattrBytes != 0 || i.Staged != 0) && c.Since(feature.Tags) {
		i.Names.Fields(c)
		wire.Uint(c, &i.XattrBytes)
		wire.Uint(c, &i.Staged)
	}
	if grown && c.Since(feature.GrowingFiles) {
		wire.Uint(c, &i.GrownFrom)
		wire.Uint(c, &i.GrownTo)
	}
	if saved && c.Since(feature.FirstInodes) {
		wire.Uint(c, &i.FirstIno)
	}
	c.Keep(&i.rest)
}

// Marks records which extended attributes an inode has, to save lookups of absent ones.
type Marks uint8

// The marks. Each is set while the inode has that attribute.
const (
	MarkXattr      Marks = 1 << iota // extended attributes of any kind, ACLs too
	MarkAccessACL                    // system.posix_acl_access
	MarkDefaultACL                   // system.posix_acl_default
	MarkCaps                         // security.capability
)

// Extended attributes that the file system interprets.
const (
	XattrAccess  = "system.posix_acl_access"
	XattrDefault = "system.posix_acl_default"
	XattrCaps    = "security.capability"
)

// XattrMark returns the mark for an attribute name, or 0 if it has none.
func XattrMark(name string) Marks {
	switch name {
	case XattrAccess:
		return MarkAccessACL
	case XattrDefault:
		return MarkDefaultACL
	case XattrCaps:
		return MarkCaps
	}
	return 0
}

// LockFields returns the codec of an inode's lock list.
func LockFields(l *filelock.List) func(*wire.Codec) {
	return func(c *wire.Codec) {
		Version(c, "lock list")
		wire.Slice(c, (*[]filelock.Lock)(l), filelock.Max, func(c *wire.Codec, f *filelock.Lock) { f.Fields(c) })
		c.Keep(new(string)) // unknown fields are dropped: the list is rewritten whole
	}
}

// InoString names an inode in messages.
func InoString(ino honeyant.Ino) string { return fmt.Sprintf("inode %d", ino) }

// Touched is an inode that an operation read or changed, with its version afterwards.
type Touched struct {
	Ino     honeyant.Ino
	Version uint64 // 0: the inode is gone
	Ctime   honeyant.Time
	Deleted bool // it has no name left, or is gone
	Changed bool
}

// Fields encodes or decodes.
func (t *Touched) Fields(c *wire.Codec) {
	wire.Uint(c, &t.Ino)
	wire.Uint(c, &t.Version)
	wire.Time(c, &t.Ctime)
	c.Bool(&t.Deleted)
	c.Bool(&t.Changed)
}
