package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Clone makes a range of Dst share the extents of a range of Src (copy_file_range). Both may be the
// same file if the ranges do not overlap. One call handles at most cutDirectly extents, so Copied
// may be less than Length.
//
// Clone returns Unsupported if the range begins with inline data that would end past InlineLimit in
// Dst, and CrossDevice if Dst needs copies that Src lacks. In both cases, copy the bytes instead.
type Clone struct {
	Volume    honeyant.VolumeID
	Src       honeyant.Ino
	SrcOffset uint64
	Dst       honeyant.Ino
	DstOffset uint64
	Length    uint64
	// KeepSetID leaves setuid and setgid alone, as for root. It counts from level 4 on.
	KeepSetID bool
}

// Code implements Op.
func (*Clone) Code() Code { return CodeClone }

func (*Clone) newReply() *CloneReply { return new(CloneReply) }

// Fields implements Op.
func (o *Clone) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Src)
	wire.Uint(c, &o.SrcOffset)
	wire.Uint(c, &o.Dst)
	wire.Uint(c, &o.DstOffset)
	wire.Uint(c, &o.Length)
	if c.Since(feature.SetID) {
		c.Bool(&o.KeepSetID)
	}
}

func (o *Clone) eval(tx *Tx) (Reply, error) {
	const op = "meta.Clone"
	src, err := tx.file(op, o.Volume, o.Src)
	if err != nil {
		return nil, err
	}
	dst := src
	if o.Dst != o.Src {
		if dst, err = tx.file(op, o.Volume, o.Dst); err != nil {
			return nil, err
		}
	}
	length, err := o.length(op, src)
	if err != nil {
		return nil, err
	}
	if length == 0 {
		return &CloneReply{Attr: dst.Attr}, nil
	}
	if !tx.policies(o.Volume).mayShare(src, dst) {
		return nil, honeyant.E(op, honeyant.CrossDevice, record.InoString(o.Dst), fmt.Errorf("its policy asks for other copies"))
	}
	found, length := o.collect(tx, src, length)
	if length == 0 {
		return nil, honeyant.E(op, honeyant.Unsupported, record.InoString(o.Src), fmt.Errorf("inline data can only be copied to the start of a file"))
	}
	m := tx.fileMap(o.Volume, dst)
	m.shares = true
	if over := m.overlapping(o.DstOffset, o.DstOffset+length, cutDirectly+1); len(over) > cutDirectly {
		length = over[cutDirectly].Offset - o.DstOffset
	}
	if err := m.cut(op, o.DstOffset, o.DstOffset+length, cutDirectly); err != nil {
		return nil, err
	}
	for _, p := range found {
		if p.Offset-o.SrcOffset >= length {
			break
		}
		p.Trim(p.Offset, o.SrcOffset+length)
		p.Offset += o.DstOffset - o.SrcOffset
		if err := m.write(op, p, false); err != nil {
			return nil, err
		}
	}
	if err := m.close(); err != nil {
		return nil, err
	}
	dst.Attr.Size = max(dst.Attr.Size, o.DstOffset+length)
	tx.killPriv(o.Volume, dst, o.KeepSetID)
	tx.written(dst)
	tx.putInode(o.Volume, dst)
	return &CloneReply{Attr: dst.Attr, Copied: length}, tx.bounded(op, dst)
}

// length validates the ranges and returns the number of bytes to clone.
func (o *Clone) length(op string, src *record.Inode) (uint64, error) {
	length := min(o.Length, src.Attr.Size-min(src.Attr.Size, o.SrcOffset))
	switch {
	case o.DstOffset > honeyant.MaxFileSize || length > honeyant.MaxFileSize-o.DstOffset:
		return 0, honeyant.E(op, honeyant.TooLarge, record.InoString(o.Dst), nil)
	case o.Src == o.Dst && o.SrcOffset < o.DstOffset+length && o.DstOffset < o.SrcOffset+length:
		return 0, honeyant.E(op, honeyant.Invalid, record.InoString(o.Dst), fmt.Errorf("the ranges overlap"))
	}
	return length, nil
}

// collect returns the extents to share, clipped to the range, and the length that they span. It
// stops at the limit of one operation, or at inline data that would end past InlineLimit in Dst.
func (o *Clone) collect(tx *Tx, src *record.Inode, length uint64) ([]record.PlacedExtent, uint64) {
	var found []record.PlacedExtent
	tx.scanVisible(o.Volume, src, o.SrcOffset, o.SrcOffset+length, func(p record.PlacedExtent) bool {
		p.Trim(o.SrcOffset, o.SrcOffset+length)
		if len(found) == cutDirectly || p.Inline != nil && p.End()-o.SrcOffset+o.DstOffset > honeyant.InlineLimit {
			length = p.Offset - o.SrcOffset
			return false
		}
		found = append(found, p)
		return true
	})
	return found, length
}

// CloneReply reports how much was cloned.
type CloneReply struct {
	Attr   honeyant.Attr // of the destination
	Copied uint64        // bytes
}

// Fields implements Reply.
func (r *CloneReply) Fields(c *wire.Codec) {
	wire.Attr(c, &r.Attr)
	wire.Uint(c, &r.Copied)
}
