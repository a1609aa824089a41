package vfs

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/meta"
)

// written returns a writer, and an inode with 1000 dirty bytes at each offset.
func (p *parts) written(t *testing.T, offsets ...int64) (*writer, *inode) {
	wr, in := newWriter(p.bg, p.inodes, p.admission, readcache.New(p.o.ReadMemory)), p.inodes.hold(7)
	for _, off := range offsets {
		if n, err := wr.buffer(t.Context(), in, bytes.Repeat([]byte("w"), 1000), off, WriteFlags{}, func() error { return nil }); n != 1000 || err != nil {
			t.Fatal(n, err)
		}
	}
	return wr, in
}

// flushed flushes the inode, and checks that nothing of the writeback is left.
func flushed(t *testing.T, wr *writer, in *inode) {
	t.Helper()
	if err := wr.flush(t.Context(), in, committed); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond) // the buffers go back after the waiters wake
	if wr.unstored.total() != 0 || wr.pool.InUse() != 0 {
		t.Errorf("%d bytes are unstored, %d in buffers", wr.unstored.total(), wr.pool.InUse())
	}
}

func TestWriter(t *testing.T) {
	withParts(t, "commits exactly the written ranges, in one chunk", func(t *testing.T, p *parts) {
		wr, in := p.written(t, 50_000, 10_000)
		flushed(t, wr, in)
		commits := asked[*meta.Commit](p)
		if len(commits) != 1 || len(commits[0].Extents) != 2 || len(p.chunks) != 1 {
			t.Fatalf("commits %v, %d chunks", commits, len(p.chunks))
		}
		for n, e := range commits[0].Extents {
			if e.Offset != uint64(10_000+40_000*n) || e.Length != 1000 || len(p.chunks[e.Chunk]) != 2000 {
				t.Errorf("extent %d is %v", n, e)
			}
		}
	})
	withParts(t, "keeps a small file in the metadata", func(t *testing.T, p *parts) {
		wr, in := p.written(t, 0)
		flushed(t, wr, in)
		if commits := asked[*meta.Commit](p); len(commits) != 1 || len(commits[0].Extents[0].Inline) != 1000 || len(p.chunks) != 0 {
			t.Errorf("commits %v, %d chunks", commits, len(p.chunks))
		}
	})
	withParts(t, "commits within FlushInterval by itself", func(t *testing.T, p *parts) {
		wr, _ := p.written(t, 10_000)
		p.bg.start(wr.runFlusher)
		if time.Sleep(p.o.FlushInterval + time.Millisecond); wr.written.Load() != 1000 {
			t.Errorf("%d bytes are committed", wr.written.Load())
		}
	})
	withParts(t, "buffers nothing once the caller is fenced", func(t *testing.T, p *parts) {
		wr, in := p.written(t)
		if n, err := wr.buffer(t.Context(), in, []byte("w"), 0, WriteFlags{}, func() error { return errLockLost }); n != 0 || err == nil || wr.unstored.total() != 0 {
			t.Errorf("%d bytes, error %v", n, err)
		}
	})
	withParts(t, "uploads again once for a dead chunk, then records the loss", func(t *testing.T, p *parts) {
		p.answer = func(op meta.Op) (meta.Reply, error) {
			if op.Code() == meta.CodeCommit {
				return nil, honeyant.Stale
			}
			return nil, nil
		}
		wr, in := p.written(t, 10_000)
		flushed(t, wr, in)
		if lost := wr.losses.List(); len(p.chunks) != 2 || len(lost) != 1 || lost[0].Bytes != 1000 || !wr.reportsEarly(in) {
			t.Errorf("%d chunks, losses %v", len(p.chunks), lost)
		}
	})
}

func TestPlacer(t *testing.T) {
	withParts(t, "deletes the replicas of a write with too few", func(t *testing.T, p *parts) {
		wr, _ := p.written(t)
		p.takers = 1
		_, err := wr.placer.storeOnce(t.Context(), honeyant.Policy{Copies: 2, MinCopies: 2}, honeyant.ChunkID{}, []byte("w"), true)
		if !errors.Is(err, honeyant.Unavailable) || p.freed != 1 {
			t.Errorf("error %v, %d replicas deleted", err, p.freed)
		}
	})
	withParts(t, "notes a short chunk that the policy allows", func(t *testing.T, p *parts) {
		wr, in := p.written(t)
		p.takers = 1
		if _, err := wr.placer.store(t.Context(), in, honeyant.ChunkID{}, []byte("w")); err != nil || p.freed != 0 || wr.placer.lastShort.Load() == 0 {
			t.Errorf("error %v, %d replicas deleted", err, p.freed)
		}
	})
}
