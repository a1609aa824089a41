package inotify_test

import (
	"maps"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const (
	completions = unix.IN_CLOSE_WRITE | unix.IN_MOVED_TO
	allButWrite = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE | unix.IN_CLOSE_WRITE
)

func by(user uint32, process int32) []inotify.Watcher {
	return []inotify.Watcher{{User: user}, {User: user, Process: process}}
}

// addWatch adds watches to those that exist.
func (r *rig) addWatch(w inotify.Watch, inos ...honeyant.Ino) {
	r.mu.Lock()
	all := inotify.Watches{}
	maps.Copy(all, r.watches)
	for _, ino := range inos {
		all[ino] = w
	}
	r.watches = all
	r.mu.Unlock()
	r.tracker.Used()
}

// watchQuietly adds watches a while after the last change.
func (r *rig) watchQuietly(w inotify.Watch, inos ...honeyant.Ino) {
	r.Helper()
	time.Sleep(3 * time.Second)
	r.addWatch(w, inos...)
	r.hears()
}

// Simulated time passes only in a sleep, and the order of changes shows in their times.
func tick() { time.Sleep(time.Microsecond) }

// mkdir makes a directory on the other machine. Events in it begin with that name.
func (r *rig) mkdir(parent honeyant.Ino, name string) honeyant.Ino {
	r.Helper()
	tick()
	a, err := r.there.Make(r.Context(), vfs.NewNode{Parent: parent, Name: name, Mode: honeyant.ModeDir | 0o755})
	r.must(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prefixes[a.Ino] = name + "/"
	return a.Ino
}

func (r *rig) move(from honeyant.Ino, name string, to honeyant.Ino, newName string) {
	r.Helper()
	tick()
	r.must(r.there.Rename(r.Context(), &meta.Rename{OldParent: from, OldName: name, NewParent: to, NewName: newName}))
	tick()
}

// in runs do with another directory as the rig's.
func (r *rig) in(dir honeyant.Ino, do func()) {
	former := r.dir
	r.dir = dir
	tick()
	do()
	r.dir = former
}

func (r *rig) put(dir honeyant.Ino, name string) {
	r.in(dir, func() { r.write(r.there, name, "x") })
}

func TestARenamedUploadIsCompleteOnce(t *testing.T) {
	simulate(t, func(r *rig) {
		r.watch(r.dir, completions|unix.IN_MODIFY)
		begin := func() *vfs.File {
			f := r.open(r.there, "part")
			r.add(f, "half")
			r.must(f.Flush(r.Context(), 0))
			r.hears("modify part")
			return f
		}
		f := begin()
		r.add(f, "the rest")
		r.close(f)
		r.move(r.dir, "part", r.dir, "a")
		r.write(r.there, "part", "")
		r.hears("modify part", "close part", "move part a", "close part")

		f = begin() // the close comes late
		r.move(r.dir, "part", r.dir, "b")
		r.hears("move part b")
		r.close(f)
		r.hears()

		f = begin() // as a log that is rotated
		r.move(r.dir, "part", r.dir, "c")
		r.add(f, "more")
		r.close(f)
		r.hears("move part c", "modify c", "close c")
	})
}

func TestARenamedUploadUnderOtherMasks(t *testing.T) {
	for want, w := range map[string]inotify.Watch{
		"move part a": {Mask: unix.IN_MOVED_TO, OnlyMoves: true},
		"close a":     {Mask: unix.IN_CLOSE_WRITE, NoMoves: true},
	} {
		simulate(t, func(r *rig) {
			r.watchQuietly(w, r.dir)
			f := r.open(r.there, "part")
			r.add(f, "all")
			r.must(f.Flush(r.Context(), 0))
			r.hears()
			r.move(r.dir, "part", r.dir, "a")
			time.Sleep(700 * time.Millisecond)
			r.close(f)
			r.hears(want)
		})
	}
}

func TestMovesBetweenWatchedDirectories(t *testing.T) {
	for range 8 { // directories are read in random order
		simulate(t, func(r *rig) {
			a, b := r.mkdir(r.dir, "a"), r.mkdir(r.dir, "b")
			sub := r.mkdir(a, "sub")
			r.put(a, "f")
			r.watchQuietly(inotify.Watch{Mask: allButWrite}, r.dir, a, b, sub)
			r.move(a, "f", b, "g")
			r.put(a, "f")
			r.hears("move a/f b/g", "create a/f", "close a/f")

			r.in(a, func() {
				f := r.open(r.there, "part")
				r.add(f, "all")
				r.hears("create a/part")
				r.close(f)
			})
			r.move(a, "part", b, "whole")
			r.hears("close a/part", "move a/part b/whole")

			r.move(a, "sub", b, "sub")
			r.put(sub, "inside")
			r.hears("move a/sub b/sub", "create sub/inside", "close sub/inside")

			r.move(b, "sub", r.dir, "sub") // the parent goes into its child
			r.move(r.dir, "b", sub, "b")
			r.hears("move b/sub sub", "move b sub/b")
		})
	}
}

func TestAFurtherLinkIsNoMove(t *testing.T) {
	simulate(t, func(r *rig) {
		a, file := r.mkdir(r.dir, "a"), r.write(r.there, "f", "")
		r.watchQuietly(inotify.Watch{Mask: unix.IN_CREATE | unix.IN_MOVE}, r.dir, a)
		_, err := r.there.Link(r.Context(), file, a, "g")
		r.must(err)
		r.hears("create a/g")
	})
}

// What the watcher of b hears must not depend on whether somebody watches a.
func TestAWatchWithoutMovesHearsWhatArrives(t *testing.T) {
	simulate(t, func(r *rig) {
		a, b := r.mkdir(r.dir, "a"), r.mkdir(r.dir, "b")
		r.mkdir(a, "sub")
		r.put(a, "f")
		r.watchQuietly(inotify.Watch{Mask: unix.IN_MOVED_TO | unix.IN_CREATE}, a)
		r.watchQuietly(inotify.Watch{Mask: unix.IN_CREATE | unix.IN_CLOSE_WRITE, NoMoves: true}, b)
		r.move(a, "f", b, "f")
		r.hears("create b/f", "close b/f")
		r.move(a, "sub", b, "sub")
		r.hears("create b/sub")
	})
}

func TestDirectoriesThatComeAndGo(t *testing.T) {
	simulate(t, func(r *rig) {
		out := r.mkdir(honeyant.RootIno, "out")
		for _, name := range []string{"a", "b", "c"} {
			r.mkdir(out, name)
		}
		r.watch(r.dir, allButWrite)
		r.put(r.mkdir(r.dir, "made"), "f")
		r.hears("create made")
		r.deaf.Store(true) // the news comes late
		r.mkdir(r.dir, "late")
		time.Sleep(5 * time.Second)
		r.deaf.Store(false)
		r.cluster.CutQuorum(true)
		time.Sleep(3 * time.Second)
		r.cluster.CutQuorum(false)
		time.Sleep(time.Second)
		r.hears("create late")

		r.move(out, "a", r.dir, "a")
		r.hears("move  a")
		r.move(out, "b", r.dir, "b") // its times could be those of a copy
		r.move(out, "c", r.dir, "c")
		r.hears("move  b", "create b", "move  c")

		r.move(r.dir, "a", out, "old")
		r.move(r.dir, "b", r.dir, "a")
		r.hears("move a out/old", "move b a")
		r.must(r.there.Rmdir(r.Context(), r.dir, "a"))
		r.hears("delete a")
	})
}

func TestARecursiveWatcherHearsWhatCameBeforeItsWatch(t *testing.T) {
	simulate(t, func(r *rig) {
		w, old := inotify.Watch{Mask: allButWrite, By: by(0, 1)}, r.mkdir(r.dir, "old")
		r.watchQuietly(w, r.dir, old)
		top, other := r.mkdir(r.dir, "top"), r.mkdir(r.dir, "other")
		sub := r.mkdir(top, "sub")
		r.put(sub, "f")
		r.put(other, "f")
		if got := r.heard(time.Second); len(got) != 2 {
			r.Fatalf("heard %q", got)
		}
		r.addWatch(w, sub)
		r.hears("create sub/f", "close sub/f")
		r.addWatch(inotify.Watch{Mask: allButWrite, By: by(0, 2)}, other) // it has not heard of other
		r.hears()

		fresh := r.mkdir(r.dir, "fresh")
		r.move(r.dir, "old", fresh, "old")
		r.hears("create fresh", "move old fresh/old")
		r.addWatch(w, fresh) // found late
		r.hears()
	})
}
