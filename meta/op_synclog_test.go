package meta_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// A replay never replaces what the log's session has committed since, also in part.
func TestReplayLeavesNewerBytes(t *testing.T) {
	const page = 8 << 10
	b, _ := newBare(t, 2)
	ino, log := b.ok(create("f")).(*meta.EntryReply).Attr.Ino, honeyant.NewChunkID(1, 9, 1)
	commit := func(counter uint64, pages uint32, mark meta.LogMark) *meta.Commit {
		ref := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, counter), Sum: honeyant.ChunkSum{Length: pages * page}, Replicas: []honeyant.Replica{rep(1, 1), rep(2, 1)}}
		return &meta.Commit{Volume: 1, Ino: ino, Chunks: []honeyant.ChunkRef{ref}, Extents: []honeyant.Extent{{Length: pages * page, Chunk: ref.ID}}, Log: mark}
	}
	b.ok(commit(1, 1, meta.LogMark{ID: log, Stores: []honeyant.StoreID{1, 2}}))
	b.fails(honeyant.Internal, commit(2, 1, meta.LogMark{ID: honeyant.NewChunkID(1, 9, 2), Stores: []honeyant.StoreID{1}}))
	b.ok(commit(3, 1, meta.LogMark{ID: log, Done: 5}))
	b.fails(honeyant.Conflict, &meta.ReplayLog{Log: log, Last: true, Commit: *commit(4, 3, meta.LogMark{})})
	version := b.ok(commit(5, 1, meta.LogMark{ID: log, Below: page})).(*meta.CommitReply).Attr.Version
	for counter := uint64(6); counter < 8; counter++ { // the second finds the log ended
		b.ok(&meta.ReplayLog{Log: log, Done: 5, Last: true, Commit: *commit(counter, 3, meta.LogMark{})})
	}
	r := b.ok(&meta.Extents{Volume: 1, Ino: ino, Length: 1 << 20, Limit: 10}).(*meta.ExtentsReply)
	if e := r.Extents; len(e) != 2 || e[0].Chunk.Counter() != 5 || e[1].Chunk.Counter() != 6 || e[1].ChunkOffset != page || r.Attr.Size != 3*page {
		t.Errorf("%d bytes in %+v", r.Attr.Size, e)
	}
	if r.Attr.Version != version {
		t.Errorf("the version went from %d to %d", version, r.Attr.Version)
	}
	b.sound()
}

// A replay and the next journal may want a log at the same time. The first gets it, and the other
// is told.
func TestALogPassesOrIsReplayed(t *testing.T) {
	b, _ := newBare(t, 2)
	log := honeyant.NewChunkID(1, 9, 1)
	pass := func(name string, from honeyant.Ino) (ino honeyant.Ino, listed bool) {
		ino = b.ok(create(name)).(*meta.EntryReply).Attr.Ino
		mark := meta.LogMark{ID: log, Stores: []honeyant.StoreID{1, 2}, From: from}
		return ino, !b.ok(&meta.Commit{Volume: 1, Ino: ino, Log: mark}).(*meta.CommitReply).NoLogs
	}
	replay := func(ino honeyant.Ino) *meta.ReplayLog {
		return &meta.ReplayLog{Log: log, Last: true, Commit: meta.Commit{Volume: 1, Ino: ino}}
	}
	first, _ := pass("first", 0)
	second, listed := pass("second", first)
	if !listed {
		t.Error("an open log does not pass")
	}
	b.fails(honeyant.Conflict, replay(first)) // or the replay would delete the log
	b.ok(replay(second))
	if _, listed := pass("third", second); listed {
		t.Error("a replayed log passes")
	}
	b.sound()
}
