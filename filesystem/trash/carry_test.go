package trash_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
)

const day = 24 * time.Hour

// pageDeletes does what the page of version 0.2.0 did for a drive at the root, some time ago.
func (r *rig) pageDeletes(name string, ago time.Duration) (slot string) {
	r.t.Helper()
	if _, err := r.a.Stat(".honeyant-trash"); err != nil {
		r.mkdir(".honeyant-trash", 0, 0o700)
	}
	slot = ".honeyant-trash/" + time.Now().Add(-ago).UTC().Format("20060102-150405.000") + "-ABCD2345"
	r.mkdir(slot, 0, 0o700)
	r.ok(r.a.Symlink(name, slot+"/origin"), r.a.Rename(name, slot+"/item"))
	return slot
}

// carry returns how many deletions are left in the page's trash.
func (r *rig) carry() int {
	r.t.Helper()
	for more, err := true, error(nil); more; r.ok(err) {
		more, err = r.Carry(r.t.Context(), "/")
	}
	left, err := r.b.ReadDir(".honeyant-trash")
	r.ok(err)
	return len(left)
}

func (r *rig) makeTree() {
	r.mkdir("d", 1001, 0o750)
	r.mkdir("d/sub", 1002, 0o755)
	r.put("d/f", 1001)
	r.add("d/sub/large", large, true)
	r.ok(r.a.Link("d/f", "d/sub/link"), r.a.Symlink("f", "d/to"))
	for _, name := range []string{"d", "d/sub/large"} { // these enter the trash late
		r.do(&meta.SetXattr{Volume: r.Volume, Ino: r.stat(name).Ino, Name: "user.note", Value: []byte("x")})
	}
}

func (r *rig) treeComesBack() {
	r.t.Helper()
	r.expect("/d", "/d/f", "/d/sub", "/d/sub/large", "/d/sub/link", "/d/to")
	r.restore(trash.Wanted{Path: "d"})
	r.holds("d/sub/large", large)
	r.holds("d/sub/link", "d/f")
	r.owned("d", 1001, 0o750)
	r.owned("d/sub", 1002, 0o755)
	r.owned("d/f", 1001, 0o644)
	r.expect()
}

func TestThePagesTrashIsCarriedOver(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.makeTree()
		r.put("d/first", 1001)
		r.put("d/sub/held", 1001)
		held, err := r.b.Open("d/sub/held", os.O_RDONLY)
		r.ok(err)
		time.AfterFunc(time.Second, func() { held.Close() })
		r.put("today", 0)
		r.remove("today")
		r.pageDeletes("d/first", 21*day)
		deleted := time.Now().Add(-20 * day).Truncate(time.Millisecond)
		r.pageDeletes("d", 20*day)
		if left := r.carry(); left != 0 {
			t.Errorf("%d are left", left)
		}
		list, err := r.Deletions(t.Context(), "/", "")
		if r.ok(err); len(list) != 3 || list[1].Name != "d" || !list[1].Deleted.Equal(deleted) || list[1].Expires.Before(deleted.Add(30*day)) || list[2].Name != "d/first" {
			t.Fatalf("%d deletions: %+v", len(list), list[min(1, len(list)-1)])
		}
		if l, err := r.List(t.Context(), "", 1); err != nil || len(l.Entries) != 1 || l.Entries[0].Path != "/today" {
			t.Errorf("the newest: %+v, %v", l, err)
		}
		_, err = r.Undo(t.Context(), "/", list[1].ID, "")
		r.ok(err)
		r.lists("d", "f", "sub", "to")
		r.lists("d/sub", "held", "large", "link")
		r.restore(trash.Wanted{Path: "d/first"})
		r.owned("d/first", 1001, 0o644)
	})
}

// hooked calls before for each change of a call of Carry.
type hooked struct {
	meta.Doer
	before func() error
}

func (h hooked) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if op.Code() < meta.CodeLookup {
		if err := h.before(); err != nil {
			return nil, err
		}
	}
	return h.Doer.Do(ctx, op)
}

func TestCarryingSurvivesACrashAtEachStep(t *testing.T) {
	for steps := range int32(8) {
		run(t, 0, func(t *testing.T, r *rig) {
			r.makeTree()
			r.pageDeletes("d", day)
			var done atomic.Int32
			dying, crash := r.Bin, errors.New("crash")
			dying.Meta = hooked{r.Meta, func() error {
				if done.Add(1) > steps {
					return crash
				}
				return nil
			}}
			if _, err := dying.Carry(t.Context(), "/"); !errors.Is(err, crash) {
				t.Fatalf("after %d steps: %v", steps, err)
			}
			r.carry()
			r.treeComesBack()
		})
	}
}

func TestTwoGatewaysCarryInSlices(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.makeTree()
		r.pageDeletes("d", day)
		slow := r.Bin
		slow.Listing, slow.Meta = syncx.New(1), hooked{r.Meta, func() error { time.Sleep(3 * time.Second); return nil }}
		var wg sync.WaitGroup
		var calls atomic.Int32
		for range 2 {
			wg.Go(func() {
				for more, err := true, error(nil); more; calls.Add(1) {
					if more, err = slow.Carry(t.Context(), "/"); err != nil {
						t.Error(err)
					}
				}
			})
		}
		if wg.Wait(); calls.Load() < 3 {
			t.Errorf("%d calls", calls.Load())
		}
		r.treeComesBack()
	})
}

func TestCarryingLeavesWhatThePageRestoresMeanwhile(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.makeTree()
		slot := r.pageDeletes("d", day)
		racing := r.Bin
		racing.Meta = hooked{r.Meta, sync.OnceValue(func() error { return r.a.Rename(slot+"/item", "d") })}
		_, err := racing.Carry(t.Context(), "/")
		r.ok(err)
		r.expect()
		r.holds("d/sub/large", large)
	})
}

func TestCarriedFilesStayTheirThirtyDays(t *testing.T) {
	run(t, 10, func(t *testing.T, r *rig) {
		r.add("old", large, true)
		r.pageDeletes("old", 20*day)
		r.carry()
		for n := range 15 {
			r.put(fmt.Sprint(n), 0)
			r.remove(fmt.Sprint(n))
		}
		r.c.Full.Store(true)
		r.expect("/old")
		r.c.Full.Store(false)
		r.add("new", large, true)
		r.remove("new")
		r.expect("/new", "/old")
		var short worker.Group
		defer short.Close()
		r.ok(short.Start(t.Context(), r.Job(trash.JobOptions{
			Full: r.c.Full.Load, MaxFiles: 10, Map: func() *honeyant.Map {
				m := *r.c.Map()
				m.Stores = slices.Clone(m.Stores)
				for n := range m.Stores {
					m.Stores[n].Used, m.Stores[n].Available = m.Stores[n].Capacity, 0
				}
				return &m
			},
		})))
		r.expect("/old")
		r.ahead.Store(int64(10*day - time.Hour))
		r.expect("/old")
		r.ahead.Store(int64(10*day + time.Hour))
		r.expect()
	})
}

func TestCarriedFilesAreShownToNoStranger(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		for n, dir := range []string{"open", "closed", "gone", "remade"} {
			r.mkdir(dir, 1001, 0o700)
			r.put(dir+"/f", 1002)
			r.pageDeletes(dir+"/f", day+time.Duration(n)*time.Hour)
		}
		r.own("open", 1001, 0o755)
		r.ok(r.a.Rename("gone", "elsewhere"))
		r.pageDeletes("remade", time.Hour)
		r.mkdir("remade", 1003, 0o777)
		if left := r.carry(); left != 0 {
			t.Errorf("%d are left", left)
		}
		r.mkdir("gone", 1003, 0o777)
		r.own("closed", 1001, 0o755)
		for uid, want := range map[uint32]string{1001: "/remade", 1002: "/open/f", 1003: ""} {
			user := r.Bin
			user.As = &acl.Caller{UID: uid}
			l, err := user.List(t.Context(), "", 10)
			var got string
			for _, e := range l.Entries {
				got += e.Path
			}
			if err != nil || got != want {
				t.Errorf("%d sees %q, want %q: %v", uid, got, want, err)
			}
		}
		for _, name := range []string{"closed/f", "gone/f", "remade/f"} {
			r.refuses(trash.Wanted{Path: name}, honeyant.Conflict)
		}
	})
}

func TestWhatTheTrashCannotKeepStaysWithThePage(t *testing.T) {
	for name, spoil := range map[string]func(r *rig, slot string){
		"trash off": func(r *rig, _ string) {
			r.do(&meta.SetRetention{Volume: r.Volume, Ino: honeyant.RootIno, Seconds: -1})
		},
		"a link outside": func(r *rig, slot string) { r.ok(r.a.Link(slot+"/item/f", "live")) },
		"a user's slot":  func(r *rig, slot string) { r.own(slot, 4321, 0o700) },
		"a user's trash": func(r *rig, _ string) { r.own(".honeyant-trash", 4321, 0o700) },
		"too many files": func(r *rig, slot string) {
			for n := range 20 {
				r.put(fmt.Sprint(slot, "/item/", n), 0)
			}
		},
		"too many attributes": func(r *rig, slot string) {
			for n := range 3 {
				r.do(&meta.SetXattr{Volume: r.Volume, Ino: r.stat(slot + "/item/sub").Ino, Name: fmt.Sprint("user.", n), Value: make([]byte, 50<<10)})
			}
		},
		"a path that leads out": func(r *rig, slot string) {
			r.do(&meta.Unlink{Volume: r.Volume, Parent: r.stat(slot).Ino, Name: "origin"})
			r.ok(r.a.Symlink("../d", slot+"/origin"))
		},
		"a long path": func(r *rig, slot string) {
			r.do(&meta.Unlink{Volume: r.Volume, Parent: r.stat(slot).Ino, Name: "origin"})
			r.ok(r.a.Symlink(strings.Repeat("d/", 2044)+"d", slot+"/origin"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 40, func(t *testing.T, r *rig) {
				r.makeTree()
				slot := r.pageDeletes("d", day)
				spoil(r, slot)
				if left := r.carry(); left != 1 {
					t.Errorf("%d are left", left)
				}
				r.expect()
				r.holds(slot+"/item/sub/large", large)
			})
		})
	}
}

func TestCarryingNeedsLevel3(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		op := &meta.Carry{Volume: r.Volume, Within: honeyant.RootIno, Parent: honeyant.RootIno, Name: "f"}
		if _, _, err := meta.Eval(r.State, meta.Env{Level: wire.Level(2)}, op); !errors.Is(err, honeyant.Unsupported) {
			t.Error(err)
		}
	})
}
