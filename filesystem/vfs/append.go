package vfs

import (
	"bytes"
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// append commits p at the end of the file, at the offset that the leader assigns. The dirty bytes
// are committed, and in.write is held.
func (wr *writer) append(ctx context.Context, in *inode, p []byte, killPriv bool) error {
	const name = "volume.Append"
	ctx, cancel := wr.o.within(ctx)
	defer cancel()
	s, err := wr.link.Live(ctx)
	if err == nil {
		in.mu.Lock()
		err = in.awaitReplay(ctx)
		in.mu.Unlock()
	}
	if err == nil {
		err = wr.client.checkCaller(ctx)
	}
	if err != nil {
		return fault(ctx, name, in.object(), err)
	}
	c := &commit{by: &wr.committer, in: in, name: name, parent: ctx, s: s}
	var chunks []honeyant.ChunkRef // of the last attempt
	settle := func() {
		for _, ref := range chunks {
			c.s.Settle(ref.ID)
		}
		chunks = nil
	}
	c.upload = func(ctx context.Context) (*meta.Commit, error) {
		settle()
		op := &meta.Commit{Volume: wr.o.Volume, Ino: in.ino, Append: true, KillPriv: killPriv}
		var err error
		chunks, op.Extents, err = wr.storeChunks(ctx, in, c.s, p)
		op.Chunks = chunks
		return op, err
	}
	in.mu.Lock()
	inline := in.size()+int64(len(p)) <= honeyant.InlineLimit
	in.mu.Unlock()
	if inline {
		c.set(&meta.Commit{
			Volume: wr.o.Volume, Ino: in.ino, Append: true, KillPriv: killPriv,
			Extents: []honeyant.Extent{{Length: uint32(len(p)), Inline: bytes.Clone(p)}},
		})
	}
	if inline || c.renew(ctx) {
		c.finish(false)
	}
	if !c.doubt { // else their counters stay pending (V7)
		settle()
	}
	if c.err == nil {
		wr.learnAppend(in, c)
	}
	return c.failure()
}

// storeChunks stores p in consecutive chunks.
func (wr *writer) storeChunks(ctx context.Context, in *inode, s *session.Session, p []byte) (chunks []honeyant.ChunkRef, all []honeyant.Extent, err error) {
	for n := 0; n < len(p); n += honeyant.ChunkSize {
		data := p[n:min(len(p), n+honeyant.ChunkSize)]
		id := s.NewChunk()
		ref, err := wr.placer.store(ctx, in, id, data)
		if err != nil {
			s.Settle(id)
			return chunks, nil, err
		}
		chunks = append(chunks, ref)
		all = append(all, honeyant.Extent{Offset: uint64(n), Length: uint32(len(data)), Chunk: id})
	}
	return chunks, all, nil
}

// learnAppend updates the cached state and the counters after an append.
func (wr *writer) learnAppend(in *inode, c *commit) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.learn(c.reply.Attr, c.sent)
	for i := range c.op.Extents {
		wr.written.Add(uint64(c.op.Extents[i].Length))
		wr.credit.noteStored(int64(c.op.Extents[i].Length))
	}
	wr.chunksWritten.Add(uint64(len(c.op.Chunks)))
}
