package metacache

import (
	"context"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

func dirAttr(ino honeyant.Ino, version uint64) honeyant.Attr {
	return honeyant.Attr{Ino: ino, Version: version, Mode: honeyant.ModeDir, Nlink: 2}
}

// cacheWithRoot has the root at version 1, in which "a" is inode 7.
func cacheWithRoot(t *testing.T) testCache {
	c := newTestCache(t)
	c.learn(c.owner, &meta.GetAttr{Ino: root}, &meta.AttrReply{Attr: dirAttr(root, 1)}, nil, meta.Held{Era: 1}, c.Generation())
	c.found("a", 7, c.Generation())
	return c
}

// hears delivers the notice of a change, or the complete change, as a session does.
func (c testCache) hears(complete bool, dir honeyant.Ino, version uint64, name string, ino honeyant.Ino) {
	f := lease.OpenFile{Ino: dir}
	r := &lease.Recall{Patches: []lease.Patch{{Dir: f, Attr: dirAttr(dir, version), Names: []lease.PatchedName{{Name: name, Ino: ino}}, Complete: complete}}}
	if !complete {
		r.Files = []lease.OpenFile{f}
	}
	if forget, _ := c.patch(r); len(forget) > 0 {
		c.forget(forget)
	}
}

func (c testCache) wantChild(t *testing.T, name string, want honeyant.Ino, wantKnown bool) {
	t.Helper()
	if ino, known := c.child(c.owner, root, name); ino != want || known != wantKnown {
		t.Errorf("%q is inode %d (known: %v), want %d (%v)", name, ino, known, want, wantKnown)
	}
}

const asNotice, asComplete = false, true

func TestADirectoryIsSilentUntilItsLastPatch(t *testing.T) {
	c := cacheWithRoot(t)
	c.hears(asNotice, root, 2, "a", 8)
	c.hears(asNotice, root, 3, "a", 9)
	c.wantChild(t, "a", 0, false)
	c.hears(asComplete, root, 2, "a", 8)
	c.wantChild(t, "a", 0, false)
	c.hears(asComplete, root, 3, "a", 9)
	c.wantChild(t, "a", 9, true)
	if c.version(root) != 3 {
		t.Errorf("version %d", c.version(root))
	}
}

// Such a reply may be older than the patch.
func TestAReplyThatCrossesAPatchIsNotCached(t *testing.T) {
	for _, sentAfterNotice := range []bool{false, true} {
		c := cacheWithRoot(t)
		since := c.Generation()
		c.hears(asNotice, root, 2, "a", 8)
		if sentAfterNotice {
			c.found("b", 9, c.Generation())
		}
		c.hears(asComplete, root, 2, "a", 8)
		if !sentAfterNotice {
			c.found("a", 7, since)
		}
		c.wantChild(t, "a", 8, true)
		c.wantChild(t, "b", 0, false)
	}
}

func TestALatePatchLeavesOurLaterChange(t *testing.T) {
	c := cacheWithRoot(t)
	c.hears(asNotice, root, 2, "a", 8)
	c.leases.do = func(meta.Op) meta.Reply {
		return &meta.RemovedReply{Dir: dirAttr(root, 3), Attr: honeyant.Attr{Ino: 8}}
	}
	if _, err := c.change(t.Context(), c.owner, &meta.Unlink{Parent: root, Name: "a"}, nil); err != nil {
		t.Fatal(err)
	}
	c.hears(asComplete, root, 2, "a", 8)
	c.wantChild(t, "a", 0, true)
	if c.version(root) != 3 {
		t.Errorf("version %d", c.version(root))
	}
}

// The reply to our change adds no name after a notice, so there is no version to compare with.
func TestALatePatchAddsNoNameThatWeChangedLater(t *testing.T) {
	for _, tc := range []struct {
		theirs honeyant.Ino
		ours   meta.Op
		reply  meta.Reply
	}{
		{0, &meta.Make{Parent: root, Name: "b"}, &meta.EntryReply{Dir: dirAttr(root, 3), Attr: fileAttr(8, 1)}},
		{8, &meta.Unlink{Parent: root, Name: "b"}, &meta.RemovedReply{Dir: dirAttr(root, 3), Attr: honeyant.Attr{Ino: 8}}},
	} {
		c := cacheWithRoot(t)
		c.leases.do = func(meta.Op) meta.Reply {
			c.hears(asNotice, root, 2, "b", tc.theirs)
			return tc.reply
		}
		if _, err := c.change(t.Context(), c.owner, tc.ours, nil); err != nil {
			t.Fatal(err)
		}
		c.hears(asComplete, root, 2, "b", tc.theirs)
		c.wantChild(t, "a", 7, true)
		c.wantChild(t, "b", 0, false)
	}
}

func TestAListingThatMissesAPatchedNameIsNotComplete(t *testing.T) {
	c := cacheWithRoot(t)
	list := func(op *meta.ReadDir, r *meta.ReadDirReply) {
		c.learn(c.owner, op, r, nil, meta.Held{Era: 1}, c.Generation())
	}
	list(&meta.ReadDir{Dir: root}, &meta.ReadDirReply{Entries: []meta.DirEntry{{Name: "a", Ino: 7, Cookie: 5}}})
	c.hears(asNotice, root, 2, "b", 8)
	c.hears(asComplete, root, 2, "b", 8)
	list(&meta.ReadDir{Dir: root, Cookie: 5, After: "a"}, &meta.ReadDirReply{EOF: true})
	if ino, known := c.child(c.owner, root, "b"); known && ino != 8 {
		t.Errorf("the new name is inode %d", ino)
	}
}

// Another machine finds our new directory, and fills it before our own reply arrives.
func TestOurNewDirectoryIsNotEmptyAfterAPatch(t *testing.T) {
	c := cacheWithRoot(t)
	c.leases.do = func(meta.Op) meta.Reply {
		c.learn(c.owner, &meta.GetAttr{Ino: 8}, &meta.AttrReply{Attr: dirAttr(8, 1)}, nil, meta.Held{Era: 1}, c.Generation())
		c.hears(asNotice, 8, 2, "theirs", 9)
		c.hears(asComplete, 8, 2, "theirs", 9)
		c.drop(8) // evicted
		return &meta.EntryReply{Dir: dirAttr(root, 2), Attr: dirAttr(8, 1)}
	}
	if _, err := c.change(t.Context(), c.owner, &meta.Make{Parent: root, Name: "d", Mode: honeyant.ModeDir}, nil); err != nil {
		t.Fatal(err)
	}
	if _, known := c.child(c.owner, 8, "theirs"); known || c.version(8) != 0 {
		t.Error("the cache has the directory as it was made")
	}
}

func TestFrontEndsHearOfBothStepsOfAPatch(t *testing.T) {
	c := cacheWithRoot(t)
	var heard []honeyant.Ino
	c.watchers.Watch(func(_ context.Context, inos []honeyant.Ino, _ Cause) { heard = append(heard, inos...) })
	for _, step := range []bool{asNotice, asComplete} {
		heard = nil
		c.hears(step, root, 2, "a", 8)
		if !slices.Equal(heard, []honeyant.Ino{root}) {
			t.Errorf("complete: %v; invalidated %v", step, heard)
		}
	}
}

func TestADowngradeKeepsOnlyWhatIsGranted(t *testing.T) {
	for _, tc := range []struct {
		name string
		held meta.Held
		want uint64
	}{
		{"granted", meta.Held{Era: 1}, 1},
		{"refused", meta.Held{}, 0},
		{"excepted", meta.Held{Era: 1, Except: []lease.OpenFile{{Ino: 7}}}, 0},
		{"in another era", meta.Held{Era: 2}, 0},
	} {
		c := newTestCache(t)
		staged := c.stage(c.owner, []keptInode{{inode: keys.Inode{Attr: fileAttr(7, 1)}}})
		if c.version(7) != 0 {
			t.Error("it is served before the leader has answered")
		}
		c.unstage(c.owner, []honeyant.Ino{7}, staged, tc.held)
		if c.version(7) != tc.want {
			t.Errorf("%s: version %d, want %d", tc.name, c.version(7), tc.want)
		}
	}
}
