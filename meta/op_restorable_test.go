package meta_test

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	stored "github.com/honeyant/honeyant/meta/record"
)

// The mark stays on a pack that loses one file to a rewrite and the other to its owner. The packs
// are from level 3.
func TestRewrittenChunksAreMarked(t *testing.T) {
	for _, level := range []wire.Level{wire.Third, wire.Fourth} {
		b, _ := newBare(t, 2)
		b.env.Level = wire.Third
		old, _ := b.pack(1, "moved", "deleted")
		b.pack(2, "other")
		b.env.Level = level
		fresh := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, 3), Sum: honeyant.ChunkSum{Length: 10 << 10, CRC: 3}, Replicas: []honeyant.Replica{rep(1, 2), rep(2, 2)}}
		b.ok(&meta.Repack{Volume: 1, Chunk: fresh, Moves: []meta.Move{{PlacedExtent: b.find(old.ID)[0]}}})
		for _, name := range []string{"deleted", "other", "moved"} {
			b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: name})
		}
		var marks []bool
		for _, use := range b.ok(&meta.ListChunks{Volume: 1, Dead: true}).(*meta.ChunksReply).Uses {
			marks = append(marks, use.Rewritten)
		}
		if !slices.Equal(marks, []bool{level == wire.Fourth, false, false}) {
			t.Errorf("level %d: %v", level, marks)
		}
	}
}

func TestFoundCopyIsRecorded(t *testing.T) {
	b, ino := newBare(t, 3)
	id, commit := b.write(ino, 1, rep(1, 1))
	b.ok(commit)
	found := func(r honeyant.Replica, sum honeyant.ChunkSum) meta.Op {
		return &meta.HealEnd{Volume: 1, Chunk: id, Store: r.Store, Intent: meta.Found, Generation: r.Generation, Sum: sum}
	}
	b.fails(honeyant.Conflict, found(rep(1, 5), sum))
	b.fails(honeyant.Corrupt, found(rep(2, 5), honeyant.ChunkSum{Length: 100, CRC: 2}))
	b.fails(honeyant.Stale, found(rep(9, 5), sum))
	b.ok(&meta.HealBegin{Volume: 1, Chunk: id, Store: 3})
	b.fails(honeyant.Conflict, found(rep(3, 5), sum))
	b.ok(&meta.ReportBad{Volume: 1, Chunk: id, Replica: rep(1, 1)})
	b.fails(honeyant.Conflict, found(rep(1, 1), sum))
	b.ok(found(rep(1, 5), sum))
	b.ok(found(rep(2, 5), sum))
	if got := b.chunk(id).Chunk.Replicas; !slices.Equal(got, []stored.ReplicaInfo{{Replica: rep(1, 5)}, {Replica: rep(2, 5)}}) || b.short() != 0 {
		t.Errorf("%+v, %d short", got, b.short())
	}
	b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "file"})
	b.ok(&meta.ForgetChunk{Volume: 1, Chunk: id, Deleted: []honeyant.Replica{rep(1, 5), rep(2, 5)}})
	b.fails(honeyant.Stale, found(rep(2, 5), sum))
}

func TestFoundCopyReplacesOnlyTheOneThatItNames(t *testing.T) {
	b, ino := newBare(t, 3)
	id, commit := b.write(ino, 1, rep(1, 1), rep(2, 1))
	b.ok(commit)
	end := &meta.HealEnd{Volume: 1, Chunk: id, Store: 1, Intent: meta.Found, Generation: 5, Sum: sum, Replaces: 2}
	b.fails(honeyant.Conflict, end)
	end.Replaces = 1
	b.ok(end)
	if got := b.chunk(id).Chunk.Replicas; !slices.Equal(got, []stored.ReplicaInfo{{Replica: rep(2, 1)}, {Replica: rep(1, 5)}}) {
		t.Errorf("%+v", got)
	}
}

// Each of two bad copies stands where the other one's replacement could go.
func TestTwoBadCopiesInTheWay(t *testing.T) {
	b, ino := newBare(t, 3)
	id, commit := b.write(ino, 1, rep(1, 1), rep(2, 1), rep(3, 1))
	b.ok(commit)
	drop := &meta.DropBegin{Volume: 1, Chunk: id, Replica: rep(1, 1), Verified: []honeyant.Replica{rep(3, 1)}}
	b.ok(&meta.ReportBad{Volume: 1, Chunk: id, Replica: rep(1, 1)})
	b.fails(honeyant.Conflict, drop)
	b.ok(&meta.ReportBad{Volume: 1, Chunk: id, Replica: rep(2, 1)})
	b.fails(honeyant.Conflict, &meta.DropBegin{Volume: 1, Chunk: id, Replica: rep(1, 1)})
	b.ok(drop)
}
