package metacache

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// startRead begins a read. Its result says what the cache has answered so far.
func (c testCache) startRead(t *testing.T, op meta.Op) (result func() string) {
	results := make(chan string, 1)
	go func() {
		r, err, ok := c.answerAfterPatch(t.Context(), c.owner, op)
		text := fmt.Sprint(honeyant.KindOf(err) == honeyant.NotExist)
		switch r := r.(type) {
		case *meta.EntryReply:
			text = fmt.Sprintf("inode %d at %d", r.Attr.Ino, r.Attr.Version)
		case *meta.AttrReply:
			text = fmt.Sprint("version ", r.Attr.Version)
		}
		switch {
		case !ok:
			text = "the leader"
		case text == "true":
			text = "missing"
		}
		results <- text
	}()
	synctest.Wait()
	return func() string {
		synctest.Wait()
		if len(results) == 0 {
			return "waits"
		}
		return <-results
	}
}

// In each case the read begins after the notice of version 2, which removes the name "b".
func TestAReadWaitsForItsPatch(t *testing.T) {
	patch := func(c testCache) { c.hears(asComplete, root, 2, "b", 0) }
	later := func(c testCache) { c.hears(asNotice, root, 3, "a", 0) }
	recall := func(ino honeyant.Ino) func(testCache) {
		return func(c testCache) { c.forget([]lease.OpenFile{{Ino: ino}}) }
	}
	changeFile := func(c testCache) {
		recall(7)(c)
		c.learn(c.owner, &meta.GetAttr{Ino: 7}, &meta.AttrReply{Attr: fileAttr(7, 5)}, nil, meta.Held{Era: 1}, c.Generation())
	}
	ownChange := func(c testCache) {
		c.leases.do = func(meta.Op) meta.Reply { return &meta.EntryReply{Dir: dirAttr(root, 4), Attr: fileAttr(9, 1)} }
		_, _ = c.change(t.Context(), c.owner, &meta.Make{Parent: root, Name: "c"}, nil)
	}
	type steps = []func(testCache)
	for name, tc := range map[string]struct {
		op    meta.Op
		steps steps
		want  string
	}{
		"no patch yet":           {lookup(root, "a"), nil, "waits"},
		"an unchanged name":      {lookup(root, "a"), steps{patch}, "inode 7 at 1"},
		"the changed name":       {lookup(root, "b"), steps{patch}, "missing"},
		"an unknown name":        {lookup(root, "c"), nil, "the leader"},
		"the attributes":         {&meta.GetAttr{Ino: root}, steps{later, patch}, "version 2"},
		"a later notice":         {lookup(root, "a"), steps{later, patch}, "inode 7 at 1"},
		"a later file":           {lookup(root, "a"), steps{later, changeFile, patch}, "the leader"},
		"a later change of ours": {lookup(root, "a"), steps{later, ownChange, patch}, "the leader"},
		"a recall":               {lookup(root, "a"), steps{recall(root)}, "the leader"},
		"the end of the leases":  {lookup(root, "a"), steps{func(c testCache) { c.leases.era++ }, patch}, "the leader"},
		"a lost patch":           {lookup(root, "a"), steps{func(testCache) { time.Sleep(patchDeadline) }}, "the leader"},
	} {
		inFakeTime(t, name, func(t *testing.T) {
			c := cacheWithRoot(t)
			c.found("b", 8, c.Generation())
			c.hears(asNotice, root, 2, "b", 0)
			result := c.startRead(t, tc.op)
			for _, step := range tc.steps {
				step(c)
			}
			if got := result(); got != tc.want {
				t.Errorf("%s, want %s", got, tc.want)
			}
		})
	}
}

// The later change may be complete by then.
func TestTheNextReadWaitsForTheNextPatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cacheWithRoot(t)
		c.hears(asNotice, root, 2, "b", 8)
		first := c.startRead(t, lookup(root, "a"))
		c.hears(asNotice, root, 3, "a", 0)
		c.hears(asComplete, root, 2, "b", 8)
		second := c.startRead(t, lookup(root, "a"))
		if a, b := first(), second(); a != "inode 7 at 1" || b != "waits" {
			t.Errorf("the first read: %s; the second: %s", a, b)
		}
		c.hears(asComplete, root, 3, "a", 0)
		if got := second(); got != "missing" {
			t.Errorf("the second read: %s", got)
		}
	})
}

func TestANoticeKeepsNoLeaseOnLocks(t *testing.T) {
	c := cacheWithRoot(t)
	dir := lease.OpenFile{Ino: root}
	notice := lease.Patch{Dir: dir, Attr: dirAttr(root, 2), Names: []lease.PatchedName{{Name: "a"}}}
	forget, _ := c.patch(&lease.Recall{Files: []lease.OpenFile{dir, lease.LocksOf(dir)}, Patches: []lease.Patch{notice}})
	if len(forget) != 1 || forget[0] != lease.LocksOf(dir) {
		t.Errorf("it gives up %v", forget)
	}
}
