package meta

import (
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Commit makes written data part of a file. It records new chunks, which the stores already hold,
// and the extents that use them. Where commits overlap, the later one wins. The size becomes the
// maximum of the old size, the end of the extents and MinSize. Mtime becomes max(At, old+1ns), or
// At if the old one lies in the future, and ctime at least that (rule 16). With Append, offsets
// are relative to the file's current size (O_APPEND). Committing a known chunk again with the same
// checksum is not an error.
//
// Commit returns OutOfRange and changes nothing in two cases:
//   - The extents replace too many old ones for one operation. Commit fewer or shorter extents.
//   - Inline data would end past InlineLimit, which an Append cannot know in advance. Put the data
//     into a chunk.
type Commit struct {
	Volume   honeyant.VolumeID
	Ino      honeyant.Ino
	Chunks   []honeyant.ChunkRef // new chunks that Extents refer to
	Extents  []honeyant.Extent   // ascending, not overlapping
	MinSize  uint64
	Append   bool
	KillPriv bool // clear setuid and setgid, as write(2) does
	// KeepTimes leaves mtime alone, because it was set after the data was written. If At is set,
	// ctime is left alone too.
	KeepTimes bool
	// At is when the data was written, by the writer's clock. Zero means now.
	At honeyant.Time
	// Written is when the oldest of the data was written. The journal uses it to flush in time. It
	// is not encoded.
	Written  time.Time
	LowWater uint64 // the session will commit no chunk with a lower counter (rule 10)
	// Expect makes the commit conditional, from level 2 on. If the file does not match, Commit
	// returns Exist and changes nothing.
	Expect Content
	Log    LogMark // from level 3 on

	due      time.Time // see ExpectFrom; not encoded
	fallback Content
	replayed bool // it comes from a sync log, and reuses the file's version
}

// ExpectFrom makes an unconditional commit expect a content from a time on: see AsOf.
func (o *Commit) ExpectFrom(due time.Time, c Content) { o.due, o.fallback = due, c }

// AsOf returns the commit as it must be sent at a time. A retry may differ so from the first
// attempt: their slot runs only one of them.
func (o *Commit) AsOf(now time.Time) *Commit {
	if o.Expect.Known || !o.fallback.Known || now.Before(o.due) {
		return o
	}
	overdue := *o
	overdue.Expect = o.fallback
	return &overdue
}

// Content identifies a file's content by size and mtime, since each write changes the mtime.
type Content struct {
	Known bool // false: any content
	Size  uint64
	Mtime honeyant.Time // zero: any

	version uint64 // one that had this content, or 0; neither compared nor encoded
}

// ContentOf returns the content of a file with these attributes.
func ContentOf(a *honeyant.Attr) Content {
	return Content{Known: true, Size: a.Size, Mtime: a.Mtime, version: a.Version}
}

// After returns c updated to the attributes that a commit returned. Wildcards stay wildcards.
func (c Content) After(a *honeyant.Attr) Content {
	c.Size, c.version = a.Size, a.Version
	if c.Mtime != (honeyant.Time{}) {
		c.Mtime = a.Mtime
	}
	return c
}

func (c Content) matches(a *honeyant.Attr) bool {
	return !c.Known || c.Size == a.Size && (c.Mtime == honeyant.Time{} || c.Mtime == a.Mtime)
}

// Code implements Op.
func (*Commit) Code() Code { return CodeCommit }

func (*Commit) newReply() *CommitReply { return new(CommitReply) }

// Fields implements Op.
func (o *Commit) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	wire.Slice(c, &o.Chunks, 256, wire.ChunkRef)
	wire.Slice(c, &o.Extents, 4096, wire.Extent)
	wire.Uint(c, &o.MinSize)
	c.Bool(&o.Append)
	c.Bool(&o.KillPriv)
	wire.Uint(c, &o.LowWater)
	c.Bool(&o.KeepTimes)
	wire.Time(c, &o.At)
	if c.Since(feature.ExpectingCommits) {
		c.Bool(&o.Expect.Known)
		wire.Uint(c, &o.Expect.Size)
		wire.Time(c, &o.Expect.Mtime)
	}
	if c.Since(feature.SyncLogs) {
		o.Log.fields(c)
	}
}

func (o *Commit) eval(tx *Tx) (Reply, error) {
	const op = "meta.Commit"
	i, err := tx.file(op, o.Volume, o.Ino)
	if err != nil {
		return nil, err
	}
	// Leases protect a journal instead.
	if !tx.Journal && !o.Expect.matches(&i.Attr) && !tx.replayedFrom(o.Volume, &i.Attr, o.Expect) {
		return nil, honeyant.E(op, honeyant.Exist, record.InoString(o.Ino), errors.New("another machine changed the file while this one was cut off"))
	}
	tx.prepaid = true // write(2) has reserved the quota
	base, since := uint64(0), grownSince(i)
	if o.Append {
		base = i.Attr.Size
	}
	end, err := o.check(op, base)
	if err != nil {
		return nil, err
	}
	if o.KillPriv {
		tx.killPriv(o.Volume, i, false)
	}
	if len(o.Extents) == 0 && end <= i.Attr.Size {
		switch {
		case o.KillPriv:
			tx.changed(i)
			tx.putInode(o.Volume, i)
		case !o.Log.ID.IsZero():
			i.Attr.Version++ // a journal records only what changes an inode
			tx.putInode(o.Volume, i)
		}
		return o.reply(tx, i, base)
	}
	// Any write removes file capabilities, whoever writes (FUSE_HANDLE_KILLPRIV_V2).
	if i.Marks&record.MarkCaps != 0 {
		tx.xattrs(o.Volume).remove(i, record.XattrCaps)
	}
	if err := o.write(op, tx, i, base); err != nil {
		return nil, err
	}
	// A first commit does not count, which keeps the records of most files short.
	appends := !o.replayed && i.Attr.Size > 0 && (len(o.Extents) == 0 || base+o.Extents[0].Offset >= i.Attr.Size)
	i.Attr.Size = max(i.Attr.Size, end)
	switch {
	case o.KeepTimes && o.At != (honeyant.Time{}):
		i.Attr.Version++ // the call that set mtime also set ctime
	case o.KeepTimes:
		tx.changed(i)
	case o.At != (honeyant.Time{}):
		tx.writtenAt(i, o.At)
	default:
		tx.written(i)
	}
	i.GrownFrom, i.GrownTo = 0, 0
	if appends && tx.Level >= feature.GrowingFiles {
		i.GrownFrom, i.GrownTo = since, i.Attr.Version
	}
	tx.putInode(o.Volume, i)
	return o.reply(tx, i, base)
}

// grownSince returns the oldest version from which, as far as is known, only appends led to the
// present one.
func grownSince(i *record.Inode) uint64 {
	if i.GrownTo == i.Attr.Version && i.GrownTo != 0 {
		return i.GrownFrom
	}
	return i.Attr.Version
}

func (o *Commit) reply(tx *Tx, i *record.Inode, base uint64) (Reply, error) {
	noLogs, err := tx.markLog(o.Volume, o.Ino, &o.Log)
	return &CommitReply{Attr: i.Attr, Offset: base, NoLogs: noLogs}, err
}

// check validates the extents. It returns their end, or MinSize if that is larger.
func (o *Commit) check(op string, base uint64) (end uint64, err error) {
	bad := func(kind honeyant.Kind, why string) (uint64, error) {
		return 0, honeyant.E(op, kind, record.InoString(o.Ino), fmt.Errorf("%s", why))
	}
	if o.MinSize > honeyant.MaxFileSize {
		return bad(honeyant.TooLarge, "size past the limit")
	}
	before := uint64(0)
	for n := range o.Extents {
		e := &o.Extents[n]
		switch {
		case e.Length == 0 || e.Length > honeyant.ChunkSize || e.Offset < before:
			return bad(honeyant.Invalid, "extents must ascend, not overlap, and be no longer than a chunk")
		case e.Offset > honeyant.MaxFileSize || base+e.End() > honeyant.MaxFileSize:
			return bad(honeyant.TooLarge, "data past the largest size")
		case e.Inline == nil && (e.Chunk.IsZero() || uint64(e.ChunkOffset)+uint64(e.Length) > honeyant.ChunkSize):
			return bad(honeyant.Invalid, "an extent must lie in a chunk")
		case e.Inline != nil && (!e.Chunk.IsZero() || len(e.Inline) != int(e.Length)):
			return bad(honeyant.Invalid, "an inline extent must hold its bytes")
		case e.Inline != nil && base+e.End() > honeyant.InlineLimit:
			return bad(honeyant.OutOfRange, "too far into the file for inline data; put it into a chunk")
		}
		before = e.End()
	}
	if len(o.Extents) > 0 {
		before += base
	}
	return max(before, o.MinSize), nil
}

// write records the chunks, and writes the extents over the existing ones.
func (o *Commit) write(op string, tx *Tx, i *record.Inode, base uint64) error {
	fresh := make(map[honeyant.ChunkID]bool, len(o.Chunks))
	length := make(map[honeyant.ChunkID]uint32, len(o.Chunks))
	for _, ref := range o.Chunks {
		known := len(tx.added)
		if err := tx.chunks(o.Volume).add(ref, i.PolicyAt); err != nil {
			return err
		}
		length[ref.ID] = ref.Sum.Length
		if len(tx.added) > known {
			fresh[ref.ID] = true
		}
	}
	m := tx.fileMap(o.Volume, i)
	var run record.PlacedExtent
	for n := range o.Extents {
		e := &o.Extents[n]
		next := record.PlacedExtent{Offset: base + e.Offset, Extent: record.Extent{
			Length: e.Length, Chunk: e.Chunk, ChunkOffset: e.ChunkOffset, Inline: e.Inline}}
		if err := o.inChunk(op, tx, e, length); err != nil {
			return err
		}
		if n > 0 && run.End() == next.Offset && run.Inline == nil && run.Continues(&next) {
			run.Length += next.Length
			continue
		}
		if n > 0 {
			if err := m.write(op, run, fresh[run.Chunk]); err != nil {
				return err
			}
		}
		run = next
	}
	if run.Length > 0 {
		if err := m.write(op, run, fresh[run.Chunk]); err != nil {
			return err
		}
	}
	if err := m.close(); err != nil {
		return err
	}
	return tx.bounded(op, i)
}

// inChunk refuses extents that reach past the end of their chunk.
func (o *Commit) inChunk(op string, tx *Tx, e *honeyant.Extent, length map[honeyant.ChunkID]uint32) error {
	if e.Inline != nil {
		return nil
	}
	have, ok := length[e.Chunk]
	if !ok {
		ref, known := tx.chunks(o.Volume).ref(e.Chunk)
		if !known {
			return honeyant.E(op, honeyant.Stale, e.Chunk.String(), tx.err)
		}
		have = ref.Sum.Length
		length[e.Chunk] = have
	}
	if e.ChunkOffset+e.Length > have {
		return honeyant.E(op, honeyant.Invalid, e.Chunk.String(), fmt.Errorf("extent past the chunk's %d bytes", have))
	}
	return nil
}

// bounded returns OutOfRange if the operation has changed too much (M5), so that the caller can
// retry with a smaller range.
func (t *Tx) bounded(op string, i *record.Inode) error {
	const rest = 64 // keys reserved for finishing the operation
	if len(t.changes)-t.views.keys > MaxTouched-rest || t.size()-t.views.bytes > MaxOpSize-rest<<10 {
		return honeyant.E(op, honeyant.OutOfRange, record.InoString(i.Attr.Ino), fmt.Errorf("touches too many extents; ask for less at a time"))
	}
	return nil
}

// size estimates the bytes that the operation has changed so far.
func (t *Tx) size() (bytes int) {
	for n := range t.changes {
		bytes += len(t.changes[n].Key) + len(t.changes[n].Value) + 8
	}
	return bytes
}

// CommitReply is the inode after the commit.
type CommitReply struct {
	Attr   honeyant.Attr
	Offset uint64 // where an Append landed
	NoLogs bool   // as in FlushReply
}

// Fields implements Reply.
func (r *CommitReply) Fields(c *wire.Codec) {
	wire.Attr(c, &r.Attr)
	wire.Uint(c, &r.Offset)
	if c.Since(feature.SyncLogs) {
		c.Bool(&r.NoLogs)
	}
}
