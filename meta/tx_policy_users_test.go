package meta_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	records "github.com/honeyant/honeyant/meta/record"
)

func (b *bare) raise(l wire.Level) {
	b.ok(meta.RaiseLevel(l))
	b.env.Level = l
}

// retag empties the queue in small slices.
func (b *bare) retag() {
	b.t.Helper()
	for {
		var job *meta.Retag
		prefix := records.VolumeKey(records.TabRetag, 1, 0)
		err := b.db.Scan(prefix, kv.PrefixEnd(prefix), func(k, cursor []byte) bool {
			job = &meta.Retag{Volume: 1, After: append([]byte{}, cursor...), Limit: 3}
			for _, digit := range k[len(prefix):] {
				job.Ino = job.Ino<<8 | honeyant.Ino(digit)
			}
			return false
		})
		if err != nil {
			b.t.Fatal(err)
		}
		if b.sound(); job == nil {
			return
		}
		b.ok(job)
	}
}

func (b *bare) dirWith(name string, p honeyant.Policy) honeyant.Ino {
	dir := b.ok(&meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: name, Mode: honeyant.ModeDir | 0o755}).(*meta.EntryReply).Attr.Ino
	b.ok(&meta.SetPolicy{Volume: 1, Ino: dir, Policy: p})
	b.retag()
	return dir
}

func (b *bare) fileIn(dir honeyant.Ino, name string) honeyant.Ino {
	return b.ok(&meta.Make{Volume: 1, Parent: dir, Name: name, Mode: honeyant.ModeFile | 0o644}).(*meta.EntryReply).Attr.Ino
}

func (b *bare) info(id honeyant.ChunkID) meta.ChunkInfo {
	return b.ok(&meta.GetChunk{Volume: 1, Chunk: id}).(*meta.ChunkReply).Chunk
}

func (b *bare) wantCopies(id honeyant.ChunkID, copies int) {
	b.t.Helper()
	if c := b.info(id); c.Policy.Asked() != copies {
		b.t.Errorf("%v asks for %d copies, not %d", id, c.Policy.Asked(), copies)
	}
}

// Below level 3 a chunk has the policy of one user. The new level finds the others.
func TestLevel3FindsFilesWithTooFewCopies(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(2)
	keep, scratch := b.dirWith("keep", honeyant.Policy{Copies: 3}), b.dirWith("scratch", honeyant.Policy{Copies: 1})
	var chunks []honeyant.ChunkID
	var files []honeyant.Ino
	for n := range 4 {
		files = append(files, b.fileIn(scratch, fmt.Sprint(n)))
		id, commit := b.write(files[n], uint64(n+1), rep(1, 1))
		chunks = append(chunks, id)
		b.ok(commit)
	}
	b.ok(&meta.Clone{Volume: 1, Src: files[0], Dst: b.fileIn(keep, "copied"), Length: 1000})
	b.ok(&meta.Link{Volume: 1, Ino: files[1], Parent: keep, Name: "linked"})
	b.ok(&meta.Link{Volume: 1, Ino: files[2], Parent: keep, Name: "left"})
	b.ok(&meta.Unlink{Volume: 1, Parent: scratch, Name: "2"})
	b.retag()
	for _, id := range chunks {
		b.wantCopies(id, 1)
	}

	b.raise(3)
	b.retag()
	for n, copies := range []int{3, 3, 3, 1} {
		b.wantCopies(chunks[n], copies)
	}
	if c := b.ok(&meta.Counts{Volume: 1}).(*records.Counts); c.Short != 3 {
		t.Errorf("%d chunks are marked short", c.Short)
	}
	b.fails(honeyant.CrossDevice, &meta.Clone{Volume: 1, Src: files[3], Dst: b.fileIn(keep, "new"), Length: 1000})
	b.ok(&meta.Unlink{Volume: 1, Parent: keep, Name: "copied"})
	b.ok(&meta.Unlink{Volume: 1, Parent: keep, Name: "linked"})
	b.wantCopies(chunks[0], 1)
	b.wantCopies(chunks[1], 1)
	b.sound()
}

func TestNoCopyIsDroppedWhileAPolicyIsOnItsWay(t *testing.T) {
	b, ino := newBare(t, 3)
	b.raise(3)
	id, commit := b.write(ino, 1, rep(1, 1), rep(2, 1), rep(3, 1))
	b.ok(commit)
	b.ok(&meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Copies: 3}})
	drop := &meta.DropBegin{Volume: 1, Chunk: id, Replica: rep(3, 1), Verified: []honeyant.Replica{rep(1, 1), rep(2, 1)}}
	b.fails(honeyant.Conflict, drop)
	b.ok(&meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Remove: true})
	b.retag()
	b.ok(drop)
}

// More policies than a record tells apart make it stricter, not larger.
func TestNamesUnderManyPolicies(t *testing.T) {
	b, ino := newBare(t, 3)
	b.raise(3)
	id, commit := b.write(ino, 1, rep(1, 1))
	b.ok(commit)
	var dirs []honeyant.Ino
	for n := range 3 * records.MaxTags {
		dirs = append(dirs, b.dirWith(fmt.Sprint(n), honeyant.Policy{Copies: 1}))
		b.ok(&meta.Link{Volume: 1, Ino: ino, Parent: dirs[n], Name: "f"})
	}
	b.ok(&meta.SetPolicy{Volume: 1, Ino: dirs[len(dirs)-1], Policy: honeyant.Policy{Copies: 3}})
	b.retag()
	b.wantCopies(id, 3)
	b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "file"})
	for _, dir := range dirs[1:] {
		b.ok(&meta.Unlink{Volume: 1, Parent: dir, Name: "f"})
		b.sound()
	}
	b.wantCopies(id, 1)
}

// Each file of a pack keeps its policy when the pack is rewritten.
func TestRepackKeepsEachFilesPolicy(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(3)
	b.retag()
	scratch := b.dirWith("scratch", honeyant.Policy{Copies: 1})
	old, _ := b.pack(1, "a", "b")
	b.ok(&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: "a", NewParent: scratch, NewName: "a"})
	b.wantCopies(old.ID, 2)
	op := &meta.Repack{Volume: 1, Chunk: old, PolicyAt: b.info(old.ID).PolicyAt}
	op.Chunk.ID = honeyant.NewChunkID(1, 0, 2)
	for _, e := range b.find(old.ID) {
		op.Moves = append(op.Moves, meta.Move{PlacedExtent: e, To: e.ChunkOffset})
	}
	if r := b.ok(op).(*meta.RepackReply); r.Moved != 2 {
		t.Fatalf("%d extents moved", r.Moved)
	}
	b.sound()
	b.wantCopies(op.Chunk.ID, 2)
	b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "b"})
	b.wantCopies(op.Chunk.ID, 1)
}

func TestDataIsColdOnlyIfAllItsNamesAllow(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(3)
	tier := b.ok(&meta.AddBucket{Key: "k"}).(*meta.StoreReply).Store.ID
	ino := b.fileIn(b.dirWith("archive", honeyant.Policy{Tier: tier, After: 1}), "f")
	id, commit := b.write(ino, 1, rep(int(tier), 1))
	b.ok(commit)
	b.ok(&meta.MarkChunks{Volume: 1, Mark: meta.MarkCold, Chunks: []honeyant.ChunkID{id}})
	if c := b.info(id); c.Placement().Asked() != 1 {
		t.Fatalf("not cold: %+v", c)
	}
	b.ok(&meta.Link{Volume: 1, Ino: ino, Parent: honeyant.RootIno, Name: "warm"})
	if c := b.info(id); c.Placement().Asked() != 2 || b.ok(&meta.Counts{Volume: 1}).(*records.Counts).Short != 1 {
		t.Errorf("still cold: %+v", c)
	}
}

// Neither of two policies covers the other, so no new chunk would satisfy both.
func TestRepackLeavesAChunkOfSeveralPolicies(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(3)
	b.retag()
	old, _ := b.pack(1, "a", "b")
	pinned := b.dirWith("pinned", honeyant.Policy{Copies: 1, Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{1}})
	b.ok(&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: "a", NewParent: pinned, NewName: "a"})
	if c := b.info(old.ID); len(c.Also) != 1 {
		t.Fatalf("%+v", c)
	}
	op := &meta.Repack{Volume: 1, Chunk: old, PolicyAt: b.info(old.ID).PolicyAt}
	op.Chunk.ID = honeyant.NewChunkID(1, 0, 2)
	for _, e := range b.find(old.ID) {
		op.Moves = append(op.Moves, meta.Move{PlacedExtent: e, To: e.ChunkOffset})
	}
	if r := b.ok(op).(*meta.RepackReply); r.Moved != 0 {
		t.Errorf("%d extents moved", r.Moved)
	}
}

func TestSharedDataBecomesColdAtTheLatestTimeOfItsNames(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(3)
	tier := b.ok(&meta.AddBucket{Key: "k"}).(*meta.StoreReply).Store.ID
	ino := b.fileIn(b.dirWith("soon", honeyant.Policy{Copies: 3, Tier: tier, After: time.Minute}), "f")
	id, commit := b.write(ino, 1, rep(1, 1), rep(2, 1), rep(3, 1))
	b.ok(commit)
	b.ok(&meta.Link{Volume: 1, Ino: ino, Parent: b.dirWith("late", honeyant.Policy{Tier: tier, After: time.Hour}), Name: "f"})
	if c := b.info(id); c.Policy.After != time.Hour {
		t.Errorf("%+v", c)
	}
	// The policy with the most copies has the tier, and another has none.
	b.ok(&meta.Link{Volume: 1, Ino: ino, Parent: honeyant.RootIno, Name: "never"})
	b.ok(&meta.MarkChunks{Volume: 1, Mark: meta.MarkCold, Chunks: []honeyant.ChunkID{id}})
	if c := b.info(id); c.Cold || c.Policy.Tier != 0 {
		t.Errorf("%+v", c)
	}
}
