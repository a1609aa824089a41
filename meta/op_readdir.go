package meta

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ReadDir lists the entries after (Cookie, After) in cookie order, without "." and "..". An entry
// that exists throughout a listing appears exactly once, whatever else changes (rule 27).
type ReadDir struct {
	Volume honeyant.VolumeID
	Dir    honeyant.Ino
	Cookie uint64 // of the last entry seen, 0 at first
	After  string // its name, to break ties; empty: start at the next cookie
	Plus   bool   // with attributes
	Limit  uint32 // entries; 0: 1024
	Data   bool   // with the extents of files that have few, while they fit; needs Plus
	Xattrs bool   // with small extended attributes, while they fit; needs Plus
}

// Code implements Op.
func (*ReadDir) Code() Code { return CodeReadDir }

func (*ReadDir) newReply() *ReadDirReply { return new(ReadDirReply) }

// Fields implements Op.
func (o *ReadDir) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Dir)
	wire.Uint(c, &o.Cookie)
	c.String(&o.After, honeyant.MaxName+1)
	c.Bool(&o.Plus)
	wire.Uint(c, &o.Limit)
	c.Bool(&o.Data)
	if c.Since(feature.ListedXattrs) {
		c.Bool(&o.Xattrs)
	}
}

func (o *ReadDir) eval(tx *Tx) (Reply, error) {
	const op = "meta.ReadDir"
	if _, err := tx.directory(op, o.Volume, o.Dir); err != nil {
		return nil, err
	}
	limit := int(o.Limit)
	if limit == 0 || limit > maxDirEntries {
		limit = maxDirEntries
	}
	from := record.DentryFrom(o.Volume, o.Dir, o.Cookie)
	switch {
	case o.Cookie>>63 != 0:
		return &ReadDirReply{EOF: true, Plus: o.Plus, Data: o.Data && o.Plus}, nil
	case o.After != "":
		from = append(append(from, o.After...), 0)
	case o.Cookie != 0:
		from = record.DentryFrom(o.Volume, o.Dir, o.Cookie+1)
	}
	reply := &ReadDirReply{EOF: true, Plus: o.Plus, Data: o.Data && o.Plus}
	tx.scan(from, record.InoKey(record.TabDentry, o.Volume, o.Dir+1), func(k, value []byte) bool {
		if len(reply.Entries) == limit {
			reply.EOF = false
			return false
		}
		var d record.Dentry
		if err := wire.Unmarshal(value, d.Fields); err != nil {
			tx.fail(honeyant.E(op, honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		hash, name := record.SplitDentry(k)
		reply.Entries = append(reply.Entries, DirEntry{Name: name, Ino: d.Ino, Type: d.Type, Cookie: hash})
		return true
	})
	if o.Plus && tx.err == nil {
		left := maxDirData
		chunks := map[honeyant.ChunkID]honeyant.ChunkRef{}
		for n := range reply.Entries {
			var i record.Inode
			e := &reply.Entries[n]
			if !tx.load(record.InoKey(record.TabInode, o.Volume, e.Ino), i.Fields) {
				return nil, honeyant.E(op, honeyant.Corrupt, e.Name, fmt.Errorf("%s is missing", record.InoString(e.Ino)))
			}
			e.Attr, e.Bare = i.Attr, i.Marks&record.MarkXattr == 0
			if reply.Data && left > 0 {
				left -= e.tell(tx.wholeFile(o.Volume, &i, chunks))
			}
		}
		if o.Xattrs && tx.err == nil {
			tellXattrs(tx, o.Volume, reply.Entries)
		}
	}
	return reply, nil
}

// tellXattrs adds the extended attributes of the entries, up to maxDirData. Nobody has asked for
// them yet, so those that cannot be read are left out.
func tellXattrs(t *Tx, v honeyant.VolumeID, entries []DirEntry) {
	for n, left := 0, maxDirData; n < len(entries) && left > 0; n++ {
		e := &entries[n]
		if e.Bare {
			continue
		}
		e.Xattrs = smallXattrs(t, v, e.Ino)
		if t.err != nil {
			e.Xattrs, t.err = nil, nil
		}
		for _, x := range e.Xattrs {
			left -= len(x.Name) + len(x.Value)
		}
	}
}

// wholeFile returns all extents of a regular file, or nil if they are too many. chunks caches chunk
// lookups, since files written together share chunks.
func (t *Tx) wholeFile(v honeyant.VolumeID, i *record.Inode, chunks map[honeyant.ChunkID]honeyant.ChunkRef) *ExtentsReply {
	if !i.Attr.IsFile() || i.Attr.Size > maxSmallExtents*honeyant.ChunkSize || i.Attr.Size > SmallFile && t.Level < feature.Details {
		return nil
	}
	r := t.onlyExtent(v, i, chunks)
	if r == nil {
		r = t.extents(v, i, 0, ^uint64(0), maxSmallExtents)
	}
	if r == nil || r.Until < i.Attr.Size {
		return nil
	}
	return r
}

// tell adds a file's extents, if r is not nil. It returns by about how much the reply grows.
func (e *DirEntry) tell(r *ExtentsReply) (size int) {
	if r == nil {
		return 0
	}
	e.Told, e.Extents, e.Chunks = true, r.Extents, r.Chunks
	for n := range r.Extents {
		size += 32 + len(r.Extents[n].Inline)
	}
	return size + 64*len(r.Chunks)
}

// onlyExtent is a fast path, without a scan, for a file with a single extent. It returns nil for
// other files.
func (t *Tx) onlyExtent(v honeyant.VolumeID, i *record.Inode, chunks map[honeyant.ChunkID]honeyant.ChunkRef) *ExtentsReply {
	if i.Covered == 0 || i.FloorVersion != 0 {
		return nil
	}
	p := record.PlacedExtent{}
	if !t.load(record.ExtentKey(v, i.Data, 0), p.Fields) || uint64(p.Length) < i.Attr.Size {
		return nil
	}
	r := &ExtentsReply{Attr: i.Attr, Until: ^uint64(0), Extents: []honeyant.Extent{{Length: p.Length, Chunk: p.Chunk, ChunkOffset: p.ChunkOffset, Inline: p.Inline}}}
	if p.Inline != nil {
		return r
	}
	ref, ok := chunks[p.Chunk]
	if !ok {
		if ref, ok = t.chunks(v).ref(p.Chunk); !ok {
			return nil // the slow path reports the error
		}
		chunks[p.Chunk] = ref
	}
	r.Chunks = []honeyant.ChunkRef{ref}
	return r
}

const (
	// SmallFile is the size in bytes up to which a file is prefetched whole. Before level 4,
	// listings include the extents of no larger file.
	SmallFile = 64 << 10
	// maxSmallExtents is the most extents of a file that a listing or a Lookup includes.
	maxSmallExtents = 16
	// maxDirData is the size in bytes after which a listing includes no more contents.
	maxDirData = 512 << 10
)

// maxDirEntries bounds the entries of one reply.
const maxDirEntries = 1024

// DirEntry is one entry of a directory. Cookie is never 0 and fits in 63 bits.
type DirEntry struct {
	Name   string
	Ino    honeyant.Ino
	Type   uint32 // type bits of the mode
	Cookie uint64
	Attr   honeyant.Attr // with Plus
	Bare   bool          // with Plus: no extended attributes or ACLs; false: unknown
	Xattrs []Xattr       // with Xattrs: all extended attributes, or none

	Told    bool                // with Data: Extents and Chunks describe the whole file
	Extents []honeyant.Extent   // ascending; gaps are zero
	Chunks  []honeyant.ChunkRef // each chunk that Extents name, once
}

// ReadDirReply is one page of entries.
type ReadDirReply struct {
	Entries []DirEntry
	EOF     bool
	Plus    bool
	Data    bool
}

// Fields implements Reply.
func (r *ReadDirReply) Fields(c *wire.Codec) {
	c.Bool(&r.EOF)
	c.Bool(&r.Plus)
	c.Bool(&r.Data)
	wire.Slice(c, &r.Entries, 1<<16, func(c *wire.Codec, e *DirEntry) {
		c.String(&e.Name, honeyant.MaxName)
		wire.Uint(c, &e.Ino)
		wire.Uint(c, &e.Type)
		wire.Uint(c, &e.Cookie)
		if r.Plus {
			attrBare(c, &e.Attr, &e.Bare)
		}
		if r.Data {
			toldFields(c, &e.Told, &e.Extents, &e.Chunks)
		}
	})
	told := slices.ContainsFunc(r.Entries, func(e DirEntry) bool { return len(e.Xattrs) > 0 })
	if (c.Decoding() || told) && c.Since(feature.ListedXattrs) {
		wire.Extend(c, r.Entries, func(c *wire.Codec, e *DirEntry) { xattrFields(c, &e.Xattrs) })
	}
}

func toldFields(c *wire.Codec, told *bool, extents *[]honeyant.Extent, chunks *[]honeyant.ChunkRef) {
	if c.Bool(told); *told {
		wire.Slice(c, extents, maxSmallExtents, wire.Extent)
		wire.Slice(c, chunks, maxSmallExtents, wire.ChunkRef)
	}
}
