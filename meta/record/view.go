package record

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// A View is a tree as it was at one moment: a copy-on-write snapshot. It owns a range of numbers.
// The inode or data ID n appears in it as Base+n. Later views have higher bases.
type View struct {
	Base, Span uint64
	Path       []Step       // from the root down to Top
	Top        honeyant.Ino // the tree's top directory

	Home         honeyant.Ino // the directory that lists the view; 0: still being created
	Name         string
	Note         []byte // the value of XattrSnapshot on its root
	Files, Bytes uint64 // of the tree, without the volume's root
	// Outside is 1 more than the names that the tree's files have outside it; 0: not known, as
	// before level 4.
	Outside uint64
	// Closed shows its top directory as root's alone, whatever the volume's root was like.
	Closed bool

	rest string // see wire.Codec.Keep
}

// Step is a directory on the way to a view's tree.
type Step struct {
	Dir   honeyant.Ino
	Name  string // the only entry that the view shows; empty: all
	Links uint32 // the link count that it shows
}

// XattrSnapshot is the extended attribute that describes a snapshot.
const XattrSnapshot = "user.honeyant.snapshot"

// MaxSteps bounds the depth of a view's tree below the root.
const MaxSteps = 2048

const (
	// FirstView is the lowest base. Numbers in views have bits 48 (InSnapshot) and 49 set.
	FirstView = 3 << 48
	// SavedData marks the data IDs under which replaced extents are kept for views.
	SavedData = 1 << 50
	// LinkRoot marks the directory of a linked bucket. Its number in a view lacks this bit.
	LinkRoot = 1 << 51
)

// InView reports whether an inode number or data ID belongs to a view.
func InView[T ~uint64](id T) bool { return id>>48 == FirstView>>48 }

// Root returns the number of the view's top directory.
func (w *View) Root() honeyant.Ino { return honeyant.Ino(w.Base) + honeyant.RootIno }

// Fields encodes or decodes.
func (w *View) Fields(c *wire.Codec) {
	Version(c, "view")
	wire.Uint(c, &w.Base)
	wire.Uint(c, &w.Span)
	wire.Slice(c, &w.Path, MaxSteps, func(c *wire.Codec, s *Step) {
		wire.Uint(c, &s.Dir)
		c.String(&s.Name, honeyant.MaxName)
		wire.Uint(c, &s.Links)
	})
	wire.Uint(c, &w.Top)
	wire.Uint(c, &w.Home)
	c.String(&w.Name, honeyant.MaxName)
	c.Bytes(&w.Note, honeyant.MaxXattr)
	wire.Uint(c, &w.Files)
	wire.Uint(c, &w.Bytes)
	if c.Since(feature.ViewOutsiders) {
		wire.Uint(c, &w.Outside)
	}
	if c.Since(feature.Nightly) {
		c.Bool(&w.Closed)
	}
	c.Keep(&w.rest)
}

// Views is the summary of a volume's views that every change consults. It is absent if there are no
// views.
type Views struct {
	Base, Span uint64 // of the newest view, even if that was dropped
	Open       bool   // that view's members are not known yet, so every inode counts as one
	Sweep      []byte // the last key that the sweep has seen; empty: there is no garbage
	Floor      uint64 // no garbage has a lower base; 0 before level 4

	rest string // see wire.Codec.Keep
}

// SweepFrom makes the sweep begin again, for garbage that has at least that base.
func (h *Views) SweepFrom(v honeyant.VolumeID, base uint64) {
	if len(h.Sweep) == 0 || base < h.Floor {
		h.Floor = base
	}
	h.Sweep = VolumeKey(TabMembers, v, 0)
}

// Fields encodes or decodes.
func (h *Views) Fields(c *wire.Codec) {
	Version(c, "views")
	wire.Uint(c, &h.Base)
	wire.Uint(c, &h.Span)
	c.Bool(&h.Open)
	c.Bytes(&h.Sweep, 1<<10)
	if c.Since(feature.ViewOutsiders) {
		wire.Uint(c, &h.Floor)
	}
	c.Keep(&h.rest)
}

// ViewsKey returns the key of a volume's Views.
func ViewsKey(v honeyant.VolumeID) []byte { return VolumeKey(TabViews, v, 0) }

// ViewKey returns the key of a view.
func ViewKey(v honeyant.VolumeID, base uint64) []byte { return InoKey(TabView, v, honeyant.Ino(base)) }
