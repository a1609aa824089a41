package vfs

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/meta"
)

// stored returns a reader. The leader lists a file of two holes around the chunk "chunk".
func (p *parts) stored() (*reader, honeyant.ChunkRef) {
	ref := honeyant.ChunkRef{ID: p.inodes.link.Current().NewChunk(), Sum: honeyant.ChunkSum{Length: 5}}
	p.chunks[ref.ID] = []byte("chunk")
	p.answer = func(meta.Op) (meta.Reply, error) {
		return &meta.ExtentsReply{
			Attr: honeyant.Attr{Ino: 7, Version: 1, Size: 7}, Until: honeyant.MaxFileSize,
			Extents: []honeyant.Extent{{Offset: 1, Length: 5, Chunk: ref.ID}}, Chunks: []honeyant.ChunkRef{ref},
		}, nil
	}
	cache := readcache.New(p.o.ReadMemory)
	return &reader{o: p.o, state: p.inodes.state, cache: cache, loader: &loader{o: p.o, bg: p.bg, cache: cache}}, ref
}

func TestReader(t *testing.T) {
	withParts(t, "widens a read only near an earlier miss", func(t *testing.T, p *parts) {
		rd, _ := p.stored()
		in := p.inodes.hold(7)
		if _, err := rd.read(t.Context(), in, nil, make([]byte, 1), 0); err != nil {
			t.Fatal(err)
		}
		first := rd.around(in, new(readaheadWindow), 2, 1)
		second := rd.around(in, new(readaheadWindow), 4, 1)
		if first != (span{}) || second != (span{1, 6}) {
			t.Errorf("first %v, then %v", first, second)
		}
	})
	withParts(t, "lays dirty bytes over chunks and holes", func(t *testing.T, p *parts) {
		rd, _ := p.stored()
		in := p.inodes.hold(7)
		in.dirty = DirtyRuns{{Off: 3, N: 1, Buf: &buffers.Buffer{B: []byte("A")}}, {Off: 8, N: 1, Buf: &buffers.Buffer{B: []byte("B")}}}
		for range 2 {
			got := []byte("????????????")
			if n, err := rd.read(t.Context(), in, nil, got, 0); err != nil || string(got[:n]) != "\x00chAnk\x00\x00B" {
				t.Errorf("read %q, error %v", got[:n], err)
			}
		}
		if len(p.ops) != 1 {
			t.Errorf("the extents were fetched %d times", len(p.ops))
		}
	})
	withParts(t, "fetches the extents of a missing chunk a few times", func(t *testing.T, p *parts) {
		rd, _ := p.stored()
		p.broken = func(honeyant.ChunkID) error { return honeyant.NotExist }
		_, err := rd.read(t.Context(), p.inodes.hold(7), nil, make([]byte, 7), 0)
		if honeyant.KindOf(err) != honeyant.Unavailable || len(p.ops) != 1+maxRefetch {
			t.Errorf("after %d requests: %v", len(p.ops), err)
		}
	})
}

func TestLoader(t *testing.T) {
	withParts(t, "serves what it loaded ahead from the cache", func(t *testing.T, p *parts) {
		rd, ref := p.stored()
		rd.loader.load(ref, 0, 1)
		synctest.Wait()
		got := make([]byte, 3)
		if err := rd.loader.fillAll(t.Context(), []extents.Piece{{Dst: got, Ref: ref, Off: 2}}); err != nil || string(got) != "unk" || p.reads != 1 {
			t.Errorf("read %q with %d requests, error %v", got, p.reads, err)
		}
	})
	withParts(t, "reports a missing chunk before an unavailable one", func(t *testing.T, p *parts) {
		rd, gone := p.stored()
		p.broken = func(id honeyant.ChunkID) error {
			if id == gone.ID {
				return honeyant.NotExist
			}
			return honeyant.Unavailable
		}
		pieces := []extents.Piece{{Dst: make([]byte, 1)}, {Dst: make([]byte, 1), Ref: gone}, {Dst: make([]byte, 1)}}
		if err := rd.loader.fillAll(t.Context(), pieces); !errors.Is(err, honeyant.NotExist) || p.reads != 3 {
			t.Errorf("after %d requests: %v", p.reads, err)
		}
	})
}
