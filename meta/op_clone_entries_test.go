package meta_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func (b *bare) mkdir(parent honeyant.Ino, name string) honeyant.Ino {
	b.t.Helper()
	return b.ok(&meta.Make{Volume: 1, Parent: parent, Name: name, Mode: honeyant.ModeDir | 0o755, Exclusive: true}).(*meta.EntryReply).Attr.Ino
}

func (b *bare) look(parent honeyant.Ino, name string) honeyant.Attr {
	b.t.Helper()
	return b.ok(&meta.Lookup{Volume: 1, Parent: parent, Name: name}).(*meta.EntryReply).Attr
}

// holds is what a file consists of, without the versions.
func (b *bare) holds(ino honeyant.Ino) []honeyant.Extent {
	b.t.Helper()
	return b.ok(&meta.Extents{Volume: 1, Ino: ino, Length: honeyant.MaxFileSize}).(*meta.ExtentsReply).Extents
}

// like reports whether a clone has the attributes that programs see of the original.
func like(a, c honeyant.Attr) bool {
	c.Ino, c.Nlink, c.Version = a.Ino, a.Nlink, a.Version
	return a == c
}

func TestCloneEntries(t *testing.T) {
	b, file := newBare(t, 2)
	b.env.Now = honeyant.Time{Sec: 2000}
	ref, packed := b.pack(1, "a", "b")
	b.ok(&meta.Commit{Volume: 1, Ino: file, Extents: []honeyant.Extent{{Offset: 50, Length: 5, Inline: []byte("later")}}})
	b.ok(&meta.SetXattr{Volume: 1, Ino: file, Name: "user.color", Value: []byte("red")})
	b.ok(&meta.SetAttr{Volume: 1, Ino: file, Valid: meta.SetMode | meta.SetUID, Mode: 0o4750, UID: 77})
	b.ok(&meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: "link", Mode: honeyant.ModeSymlink, Target: "to/where"})
	b.ok(&meta.Link{Volume: 1, Ino: packed[0], Parent: honeyant.RootIno, Name: "a2"})
	dir := b.mkdir(honeyant.RootIno, "dir")
	snapshots := b.mkdir(honeyant.RootIno, honeyant.SnapshotDir)
	top := b.mkdir(snapshots, "one")
	if !snapshots.InSnapshot() || !top.InSnapshot() || dir.InSnapshot() {
		t.Fatal(snapshots, top, dir)
	}
	b.env.Now = honeyant.Time{Sec: 3000}
	r := b.ok(&meta.CloneEntries{Volume: 1, Src: honeyant.RootIno, Dst: top}).(*meta.ClonedReply)
	if !r.EOF || r.Made != 4 || len(r.Left) != 3 {
		t.Fatalf("%+v", r)
	}
	first := honeyant.Ino(0)
	for _, e := range r.Left {
		switch {
		case e.Name == "dir":
			if e.Src != dir || !e.Dst.InSnapshot() || e.Type != honeyant.ModeDir {
				t.Errorf("%+v", e)
			}
		case e.Src != packed[0] || e.Dst != 0:
			t.Errorf("%+v", e)
		case first == 0:
			one := b.ok(&meta.CloneEntries{Volume: 1, Src: honeyant.RootIno, Dst: top, Name: e.Name}).(*meta.ClonedReply)
			first = one.Left[0].Dst
		default:
			b.ok(&meta.CloneEntries{Volume: 1, Src: honeyant.RootIno, Dst: top, Name: e.Name, Link: first})
		}
	}
	b.sound()
	for _, name := range []string{"file", "a", "a2", "b", "link", "dir"} {
		was, is := b.look(honeyant.RootIno, name), b.look(top, name)
		if !like(was, is) || is.Nlink != was.Nlink || !is.Ino.InSnapshot() {
			t.Errorf("%s: %+v became %+v", name, was, is)
		}
		if was.IsFile() && !reflect.DeepEqual(b.holds(was.Ino), b.holds(is.Ino)) {
			t.Errorf("%s: %v became %v", name, b.holds(was.Ino), b.holds(is.Ino))
		}
	}
	if b.look(top, "a").Ino != b.look(top, "a2").Ino {
		t.Error("two names of one file became two files")
	}
	if x := b.ok(&meta.GetXattr{Volume: 1, Ino: b.look(top, "file").Ino, Name: "user.color"}).(*meta.XattrReply); string(x.Value) != "red" {
		t.Errorf("%q", x.Value)
	}
	if l := b.ok(&meta.ReadLink{Volume: 1, Ino: b.look(top, "link").Ino}).(*meta.ReadLinkReply); l.Target != "to/where" {
		t.Errorf("%q", l.Target)
	}
	for _, name := range []string{"a", "a2", "b"} {
		b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: name})
	}
	if b.chunk(ref.ID).Dead {
		t.Error("the snapshot needs the chunk")
	}
	b.readOnly(snapshots, top)
	// And back: what is made outside is like any other file.
	back := b.ok(&meta.CloneEntries{Volume: 1, Src: top, Dst: dir, Name: "b", As: "again"}).(*meta.ClonedReply).Left[0].Dst
	b.env.Session = 5
	b.ok(&meta.SetAttr{Volume: 1, Ino: back, Valid: meta.SetSize, Size: 10})
	b.env.Session = 0
	b.sound()
}

// readOnly tries all that a session could do to a snapshot.
func (b *bare) readOnly(snapshots, top honeyant.Ino) {
	b.t.Helper()
	file, dir := b.look(top, "file").Ino, b.look(top, "dir").Ino
	for n, env := range []meta.Env{{Session: 5}, {Shadow: true}} {
		keep := b.env
		env.Now, env.Incarnation, env.Epoch = keep.Now, keep.Incarnation, keep.Epoch
		b.env = env
		for _, op := range []meta.Op{
			&meta.Make{Volume: 1, Parent: dir, Name: "new", Mode: honeyant.ModeFile | 0o644},
			&meta.Unlink{Volume: 1, Parent: top, Name: "file"},
			&meta.Rmdir{Volume: 1, Parent: top, Name: "dir"},
			&meta.Link{Volume: 1, Ino: file, Parent: honeyant.RootIno, Name: "out"},
			&meta.Rename{Volume: 1, OldParent: top, OldName: "file", NewParent: honeyant.RootIno, NewName: "out"},
			&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: "file", NewParent: top, NewName: "in"},
			&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: honeyant.SnapshotDir, NewParent: honeyant.RootIno, NewName: "old"},
			&meta.Rename{Volume: 1, OldParent: snapshots, OldName: "one", NewParent: snapshots, NewName: "two"},
			&meta.SetAttr{Volume: 1, Ino: file, Valid: meta.SetSize},
			&meta.SetXattr{Volume: 1, Ino: file, Name: "user.color", Value: []byte("blue")},
			&meta.RemoveXattr{Volume: 1, Ino: file, Name: "user.color"},
			&meta.Commit{Volume: 1, Ino: file, Extents: []honeyant.Extent{{Length: 1, Inline: []byte("x")}}},
			&meta.Punch{Volume: 1, Ino: file, Length: 100, KeepSize: true},
			&meta.Allocate{Volume: 1, Ino: file, Length: 1000},
		} {
			if _, err := b.do(op); honeyant.KindOf(err) != honeyant.ReadOnly {
				b.t.Errorf("%d: %v of a snapshot: %v", n, op.Code(), err)
			}
		}
		b.env = keep
	}
	b.sound()
}

// A large directory comes in slices, each entry once, whether their number or their size is too
// much for one.
func TestCloneEntriesInSlices(t *testing.T) {
	for _, size := range []int{0, 1500} {
		b, _ := newBare(t, 1)
		src, dst := b.mkdir(honeyant.RootIno, "src"), b.mkdir(honeyant.RootIno, "dst")
		for i := range 700 {
			ino := b.ok(&meta.Make{Volume: 1, Parent: src, Name: fmt.Sprint(i), Mode: honeyant.ModeFile | 0o644}).(*meta.EntryReply).Attr.Ino
			if size > 0 {
				b.ok(&meta.Commit{Volume: 1, Ino: ino, Extents: []honeyant.Extent{{Length: uint32(size), Inline: make([]byte, size)}}})
			}
		}
		made, calls := 0, 1
		for op := (&meta.CloneEntries{Volume: 1, Src: src, Dst: dst}); ; calls++ {
			r := b.ok(op).(*meta.ClonedReply)
			if op.After, made = r.Last, made+int(r.Made); r.EOF {
				break
			}
		}
		if made != 700 || calls < 3 {
			t.Errorf("%d in %d calls", made, calls)
		}
		for i := range 700 {
			if a := b.look(dst, fmt.Sprint(i)); a.Size != uint64(size) {
				t.Fatalf("%+v", a)
			}
		}
		b.sound()
	}
}

// A file of many extents that is changed all the while is followed until the copy is what it was at
// one moment.
func TestFollow(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 1))
		b, src := newBare(t, 1)
		dst := b.ok(create("copy")).(*meta.EntryReply).Attr.Ino
		n := uint64(0)
		change := func(extents int) {
			n++
			ref := honeyant.ChunkRef{ID: honeyant.NewChunkID(1, 0, n), Sum: honeyant.ChunkSum{Length: 4 << 20, CRC: 1}, Replicas: []honeyant.Replica{rep(1, 1)}}
			c := &meta.Commit{Volume: 1, Ino: src, Chunks: []honeyant.ChunkRef{ref}}
			for i := range extents {
				cell := uint64(16<<20) / uint64(extents)
				skip := rng.Uint64N(cell)
				c.Extents = append(c.Extents, honeyant.Extent{Offset: uint64(i)*cell + skip, Length: 1 + rng.Uint32N(uint32(min(cell-skip, 20000))), Chunk: ref.ID, ChunkOffset: uint32(i) * 20000})
			}
			b.ok(c)
			switch rng.IntN(4) {
			case 0:
				b.ok(&meta.Punch{Volume: 1, Ino: src, Offset: rng.Uint64N(1 << 24), Length: 200_000, KeepSize: true})
			case 1:
				b.ok(&meta.SetAttr{Volume: 1, Ino: src, Valid: meta.SetSize, Size: 12<<20 + rng.Uint64N(1<<22)})
				for b.ok(&meta.Reap{Volume: 1}).(*meta.ReapReply).Left {
				}
			}
		}
		for range 12 {
			change(100)
		}
		op, calls := &meta.Follow{Volume: 1, Src: src, Dst: dst}, 0
		for ; ; calls++ {
			r := b.ok(op).(*meta.FollowReply)
			if op.From == 0 {
				op.Version = r.Version
			}
			if op.From = r.Next; r.Whole {
				break
			}
			if calls > 200 {
				t.Fatalf("seed %d: never whole", seed)
			}
			if rng.IntN(3) == 0 {
				change(1 + rng.IntN(30))
			}
		}
		if calls < 3 {
			t.Errorf("seed %d: whole after %d calls", seed, calls)
		}
		get := func(ino honeyant.Ino) honeyant.Attr {
			return b.ok(&meta.GetAttr{Volume: 1, Ino: ino}).(*meta.AttrReply).Attr
		}
		if !reflect.DeepEqual(b.holds(src), b.holds(dst)) || !like(get(src), get(dst)) {
			t.Fatalf("seed %d: %+v became %+v", seed, get(src), get(dst))
		}
		b.sound()
	}
}
