package vfs_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// webServers are two machines that have read a directory with the file "old", which a has made.
type webServers struct {
	*testing.T
	c      *vfstest.Cluster
	a, b   *vfs.Volume
	sa, sb *vfstest.Leased
	dir    honeyant.Ino
}

func withWebServers(t *testing.T, test func(webServers)) {
	synctest.Test(t, func(t *testing.T) {
		w := webServers{T: t, c: vfstest.NewSyncLogCluster(t, 2, 1<<30)}
		w.a, w.sa = w.c.OpenLeased(t, nil)
		w.b, w.sb = w.c.OpenLeased(t, nil)
		w.dir = mkdir(t, w.a, honeyant.RootIno, "d")
		save(t, w.a, w.dir, "old", []byte("old"))
		w.lists(w.b, "old")
		sees(t, w.b, w.dir, "old", []byte("old"))
		test(w)
	})
}

// lists pauses for longer than a turn, and checks the directory's names.
func (w webServers) lists(v *vfs.Volume, want ...string) {
	w.Helper()
	time.Sleep(100 * time.Millisecond)
	var got []string
	err := vfs.Observer{Volume: v}.List(bg, w.dir, func(name string, _ honeyant.Ino, _ uint32) bool {
		got = append(got, name)
		return true
	})
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		w.Errorf("the names are %q, want %q: %v", got, want, err)
	}
}

// cached checks that a session sends no call during f.
func (w webServers) cached(s *vfstest.Leased, f func()) {
	w.Helper()
	before := s.All()
	if f(); s.All() != before {
		w.Errorf("%d calls to the leader", s.All()-before)
	}
}

func (w webServers) holders() int {
	return len(w.c.Leader.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: w.dir}))
}

func TestAWriterKeepsItsCacheForAReader(t *testing.T) {
	withWebServers(t, func(w webServers) {
		w.cached(w.sa, func() {
			w.lists(w.a, "old")
			sees(w.T, w.a, w.dir, "old", []byte("old"))
		})
		if err := w.b.Unlink(bg, w.dir, "old"); err != nil {
			w.Fatal(err)
		}
		w.lists(w.a)
	})
}

func TestOthersChangesLeaveTheCache(t *testing.T) {
	withWebServers(t, func(w webServers) {
		for _, step := range []struct {
			change func() error
			want   []string
		}{
			{func() error { save(w, w.a, w.dir, "a", nil); return nil }, []string{"a", "old"}},
			{func() error {
				return w.a.Rename(bg, &meta.Rename{OldParent: w.dir, OldName: "a", NewParent: w.dir, NewName: "b"})
			}, []string{"b", "old"}},
			{func() error { return w.a.Unlink(bg, w.dir, "b") }, []string{"old"}},
			{func() error { mkdir(w, w.a, w.dir, "sub"); return nil }, []string{"old", "sub"}},
		} {
			if err := step.change(); err != nil {
				w.Fatal(err)
			}
			w.cached(w.sb, func() {
				w.lists(w.b, step.want...)
				sees(w.T, w.b, w.dir, "old", []byte("old"))
			})
		}
		w.cached(w.sa, func() {
			here, _ := w.a.GetAttr(bg, w.dir)
			if there, err := w.b.GetAttr(bg, w.dir); err != nil || there != here || there.Nlink != 3 {
				w.Errorf("%+v and %+v, %v", here, there, err)
			}
		})
	})
}

func TestAnUnusedDirectoryIsGivenUp(t *testing.T) {
	for idle, changes := range map[time.Duration]int{time.Second: 9, othersForgotten: 1} {
		withWebServers(t, func(w webServers) {
			time.Sleep(idle)
			for n := range changes {
				if w.holders() != 2 {
					w.Fatalf("idle for %v: %d holders after %d changes", idle, w.holders(), n)
				}
				mkdir(w, w.a, w.dir, fmt.Sprint(n))
				time.Sleep(100 * time.Millisecond)
			}
			if w.holders() != 1 {
				w.Errorf("idle for %v: %d holders", idle, w.holders())
			}
		})
	}
}

// The file comes with its lease, so its bytes stay here while its name is at the leader.
func TestARenameAtTheLeaderFollowsTheFilesBytes(t *testing.T) {
	withWebServers(t, func(w webServers) {
		_, f, err := w.a.Create(bg, vfs.NewNode{Parent: w.dir, Name: "new", Mode: 0o644}, readWrite, true)
		if err != nil {
			w.Fatal(err)
		}
		defer closeFile(w, f)
		write(w, f, pattern(100_000, 1), 0)
		var order []meta.Code
		note := func(op meta.Op, do func()) {
			if do(); !meta.ReadOnly(op) && op.Code() != meta.CodeReserveInodes {
				order = append(order, op.Code())
			}
		}
		w.sa.Around.Store(&note)
		err = w.a.Rename(bg, &meta.Rename{OldParent: w.dir, OldName: "new", NewParent: w.dir, NewName: "old"})
		if w.sa.Around.Store(nil); err != nil || !slices.Equal(order, []meta.Code{meta.CodeFlush, meta.CodeRename}) {
			w.Errorf("%v, %v", order, err)
		}
		sees(w.T, w.b, w.dir, "old", pattern(100_000, 1))
	})
}
