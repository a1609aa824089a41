package bucketmount

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// An object is presented as a row of chunks. Their IDs hold an incarnation that no colony reaches,
// the inode number and the position.
const (
	chunkIncarnation = math.MaxUint32
	maxExtents       = 256
)

// IsChunk reports whether the chunk is part of an object, and so must go to Tree.Read.
func IsChunk(id honeyant.ChunkID) bool { return id.Incarnation() == chunkIncarnation }

func errChanged(in inode) error {
	return honeyant.E(op, honeyant.Stale, in.Key, errors.New("the object was replaced or deleted; open it again"))
}

func (v *view) extents(in inode, o *meta.Extents) (meta.Reply, error) {
	if in.Gone {
		return nil, errChanged(in)
	}
	r := &meta.ExtentsReply{Attr: v.attr(in), Until: honeyant.MaxFileSize}
	for at := o.Offset / honeyant.ChunkSize * honeyant.ChunkSize; at < in.Size; at += honeyant.ChunkSize {
		if len(r.Extents) == maxExtents {
			r.Until = at
			break
		}
		id := honeyant.NewChunkID(chunkIncarnation, honeyant.SessionID(in.Ino&hashMask), at/honeyant.ChunkSize)
		length := uint32(min(in.Size-at, honeyant.ChunkSize))
		r.Extents = append(r.Extents, honeyant.Extent{Offset: at, Length: length, Chunk: id})
		r.Chunks = append(r.Chunks, honeyant.ChunkRef{ID: id, Sum: honeyant.ChunkSum{Length: length}})
	}
	return r, nil
}

// seek answers for a file without holes.
func seek(in inode, o *meta.Seek) (meta.Reply, error) {
	switch {
	case o.Offset >= in.Size:
		return nil, honeyant.E(op, honeyant.NoDevice, in.Key, nil)
	case o.Hole:
		return &meta.SeekReply{Offset: in.Size}, nil
	}
	return &meta.SeekReply{Offset: o.Offset}, nil
}

// Read fills p from a chunk for which IsChunk holds. Kinds: Stale if the object has changed.
func (t *Tree) Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	in, err := t.Catalog.inode(meta.LinkedBit | honeyant.Ino(ref.ID.Session()))
	if err != nil {
		return err
	}
	link, err := t.Resolve(ctx, in.Root)
	if err != nil {
		return err
	}
	start := int64(ref.ID.Counter()) * honeyant.ChunkSize
	sum := sha256.Sum256(fmt.Append(in.identity(), start))
	ref.ID = honeyant.ChunkID(sum[:])
	return t.Cached(ctx, ref, func(ctx context.Context, p []byte, off uint32) error {
		n, err := link.Client.ReadAt(ctx, in.Key, in.ETag, p, start+int64(off))
		if errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) || err == nil && n < len(p) {
			return errors.Join(errChanged(in), t.Catalog.update(func(tx *tx) { tx.markGone(in) }))
		}
		return bucketError(err)
	}, p, off)
}

// markGone makes the next lookup and listing ask the bucket.
func (tx *tx) markGone(in inode) {
	in.Gone = true
	tx.put(inodeKey(in.Ino), &in)
	var d directory
	if tx.get(dirKey(in.Parent), &d) {
		d.Listed = 0
		tx.put(dirKey(in.Parent), &d)
	}
}
