package fuse

import (
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// An inode that the kernel knows under another name is answered with a stand-in until the kernel
// asks about it, unless that kernel has moved it itself, or there are several names.
func TestStandInForWhatOthersHaveMoved(t *testing.T) {
	fs, k := newDirect(t)
	root := gofuse.InHeader{NodeId: uint64(honeyant.RootIno)}
	lookup := func(name string) (node uint64) {
		t.Helper()
		var out gofuse.EntryOut
		if s := fs.Lookup(nil, &root, name, &out); s != gofuse.OK {
			t.Fatalf("%s: %v", name, s)
		}
		return out.NodeId
	}
	rename := func(from, to string, flags uint32) gofuse.Status {
		return fs.Rename(nil, &gofuse.RenameIn{InHeader: root, Newdir: root.NodeId, Flags: flags}, from, to)
	}
	node := create(t, fs, "todo", syscall.O_WRONLY).NodeId
	moved := &meta.Rename{OldParent: honeyant.RootIno, OldName: "todo", NewParent: honeyant.RootIno, NewName: "doing"}
	if err := fs.volume.Rename(t.Context(), moved); err != nil { // this kernel knows nothing of it
		t.Fatal(err)
	}
	for range 2 { // the first may only check a name that the kernel knows
		if got := lookup("doing"); got != node|standIn {
			t.Fatalf("a name that others have made is answered with node %#x", got)
		}
	}
	if s := rename("todo", "doing", 0); s != gofuse.ENOENT {
		t.Errorf("who comes too late: %v", s)
	}
	var attr gofuse.AttrOut
	if s := fs.GetAttr(nil, &gofuse.GetAttrIn{InHeader: gofuse.InHeader{NodeId: node | standIn}}, &attr); s != gofuse.Status(syscall.ESTALE) {
		t.Errorf("a stand-in has attributes: %v", s)
	}
	if got := lookup("doing"); got != node {
		t.Errorf("then the name is answered with node %#x", got)
	}

	// What is deleted by a name that is answered with a stand-in: the kernel knows the inode
	// itself, too.
	gone := create(t, fs, "gone", syscall.O_WRONLY).NodeId
	moved.OldName, moved.NewName = "gone", "away"
	if err := fs.volume.Rename(t.Context(), moved); err != nil {
		t.Fatal(err)
	}
	k.attrs = nil
	if got := lookup("away"); got != gone|standIn {
		t.Errorf("another name that others have made is answered with node %#x", got)
	}
	if s := fs.Unlink(nil, &root, "away"); s != gofuse.OK || !slices.Contains(k.attrs, gone) {
		t.Errorf("%v; the kernel is told of changes of %v, want %d", s, k.attrs, gone)
	}

	other := create(t, fs, "other", syscall.O_WRONLY).NodeId
	for _, step := range []struct {
		from, to string
		flags    uint32
	}{{"doing", "done", 0}, {"done", "other", unix.RENAME_EXCHANGE}, {"other", "last", 0}} {
		if s := rename(step.from, step.to, step.flags); s != gofuse.OK {
			t.Fatal(s)
		}
	}
	if a, b := lookup("last"), lookup("done"); a != node || b != other {
		t.Errorf("what the kernel has moved itself: nodes %#x and %#x", a, b)
	}
	var out gofuse.EntryOut
	if s := fs.Link(nil, &gofuse.LinkIn{InHeader: root, Oldnodeid: node}, "second", &out); s != gofuse.OK {
		t.Fatal(s)
	}
	if a, b := lookup("last"), lookup("second"); a != node || b != node {
		t.Errorf("one file under two names: nodes %#x and %#x", a, b)
	}
	if s := fs.Unlink(nil, &root, "second"); s != gofuse.OK {
		t.Fatal(s)
	}
	if got := lookup("last"); got != node {
		t.Errorf("under the name that is left: node %#x", got)
	}
}

// The kernel tries a path again only once. A thread whose system call is unknown must then get
// through, but still get a stand-in for what moves later.
func TestOneStandInPerPath(t *testing.T) {
	fs, _ := newDirect(t)
	root := gofuse.InHeader{NodeId: uint64(honeyant.RootIno), Caller: gofuse.Caller{Pid: nudger}} // not in /proc
	move := func(from, to string) {
		t.Helper()
		op := &meta.Rename{OldParent: honeyant.RootIno, OldName: from, NewParent: honeyant.RootIno, NewName: to}
		if err := fs.volume.Rename(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(name string, node uint64) {
		t.Helper()
		var out gofuse.EntryOut
		if s := fs.Lookup(nil, &root, name, &out); s != gofuse.OK || out.NodeId != node {
			t.Fatalf("%s is node %#x (%v), want %#x", name, out.NodeId, s, node)
		}
	}
	a, b := create(t, fs, "a", syscall.O_WRONLY).NodeId, create(t, fs, "b", syscall.O_WRONLY).NodeId
	move("a", "A")
	move("b", "B")
	expect("A", a|standIn)
	fs.GetAttr(nil, &gofuse.GetAttrIn{InHeader: gofuse.InHeader{NodeId: a | standIn, Caller: root.Caller}}, new(gofuse.AttrOut))
	expect("A", a)
	expect("B", b)
	move("B", "later")
	expect("later", b|standIn)

	// Outside the PID namespace, another thread's retry for one file says nothing about a second.
	root.Pid = 0
	c, d := create(t, fs, "c", syscall.O_WRONLY).NodeId, create(t, fs, "d", syscall.O_WRONLY).NodeId
	move("c", "C")
	move("d", "D")
	expect("C", c|standIn)
	fs.GetAttr(nil, &gofuse.GetAttrIn{InHeader: gofuse.InHeader{NodeId: c | standIn}}, new(gofuse.AttrOut))
	expect("C", c)
	expect("D", d|standIn)
}

// The kernel ends a rename by itself if its two lookups return one node.
func TestARenameNeverFindsOneNodeUnderBothNames(t *testing.T) {
	const worker, watcher = 1, 2
	for what, tc := range map[string]struct {
		known   string // the directory in which the kernel knows the job
		watched bool   // another program finds the new name first
		hidden  bool   // /proc does not show the worker's call, as with io_uring
	}{
		"watched":                 {"todo", true, false},
		"moved twice":             {"draft", false, false},
		"moved twice and watched": {"draft", true, false},
		"hidden":                  {"todo", false, true},
		"hidden and watched":      {"todo", true, true},
	} {
		fs, _ := newDirect(t)
		renames := map[uint32][]string{worker: {"job", "job"}}
		fs.names.renaming = func(thread uint32) ([]string, bool) {
			if tc.hidden && thread == worker {
				return nil, false
			}
			return renames[thread], true
		}
		made := func(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
			a, err := fs.volume.Make(t.Context(), vfs.NewNode{Parent: parent, Name: name, Mode: mode})
			if err != nil {
				t.Fatal(err)
			}
			return a.Ino
		}
		dirs := map[string]honeyant.Ino{}
		for _, dir := range []string{"draft", "todo", "doing"} {
			dirs[dir] = made(honeyant.RootIno, dir, honeyant.ModeDir)
		}
		lookup := func(dir string, thread uint32) uint64 {
			h := gofuse.InHeader{NodeId: uint64(dirs[dir]), Caller: gofuse.Caller{Pid: thread}}
			var out gofuse.EntryOut
			if s := fs.Lookup(nil, &h, "job", &out); s != gofuse.OK {
				t.Fatalf("%s: %v", dir, s)
			}
			return out.NodeId
		}
		move := func(from, to string) {
			op := &meta.Rename{OldParent: dirs[from], OldName: "job", NewParent: dirs[to], NewName: "job"}
			if err := fs.volume.Rename(t.Context(), op); err != nil {
				t.Fatal(err)
			}
		}
		made(dirs[tc.known], "job", honeyant.ModeFile)
		node := lookup(tc.known, watcher)
		move(tc.known, "todo")
		source := lookup("todo", worker)
		if move("todo", "doing"); tc.watched && lookup("doing", watcher) != node {
			t.Errorf("%s: the watcher got a stand-in", what)
		}
		for range 2 { // the first may only check a name that the kernel knows
			if lookup("doing", worker) == source {
				t.Errorf("%s: both names are node %#x", what, source)
			}
		}
		renames[worker] = []string{"job", "other"}
		if tc.watched && !tc.hidden && lookup("doing", worker) != node {
			t.Errorf("%s: an unrelated rename got a stand-in", what)
		}
	}
}

// A worker lists a long queue, and renames the first job by its cached name.
func TestAListingDisplacesNoCachedName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNames()
		n.renaming = func(uint32) ([]string, bool) { return []string{"job", "job"}, true }
		for ino := range honeyant.Ino(4 * namesKnown) {
			n.found(100+ino, 1, "job")
		}
		if n.standIn(&honeyant.Attr{Ino: 100, Mode: honeyant.ModeFile, Nlink: 1}, 2, "job", 1) == 0 {
			t.Error("the rename finds one node under both names")
		}
		time.Sleep(displacedFor)
		n.sweep()
		if n.displaced != nil {
			t.Errorf("%d entries stay for good", len(n.displaced))
		}
	})
}
