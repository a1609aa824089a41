package vfs_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/fsck"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// claimant is a machine that may own directories.
type claimant struct {
	vfstest.FS
	t *testing.T
	c *vfstest.Cluster
	v *vfs.Volume
	s *vfstest.Leased
}

// withClaimants runs a test with two machines and the directory db, and then checks the metadata.
func withClaimants(t *testing.T, test func(t *testing.T, a, b claimant)) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		on := func(node honeyant.NodeID) claimant {
			s := c.NewLeased(t, func(o *metaclient.Options) { o.Node = node })
			v := c.Open(t, func(o *vfs.Options) { o.Meta, o.Node = s, node })
			return claimant{vfstest.OverVolume(v), t, c, v, s}
		}
		a, b := on(1), on(2)
		time.Sleep(time.Second)
		a.ok(a.Mkdir("db"))
		test(t, a, b)
		time.Sleep(3 * time.Second)
		if faults, err := fsck.Run(t.Context(), c.State(), 1000); err != nil || len(faults) > 0 {
			t.Errorf("fsck: %v, %v", faults, err)
		}
	})
}

func (m claimant) ok(errs ...error) {
	m.t.Helper()
	if err := errors.Join(errs...); err != nil {
		m.t.Fatal(err)
	}
}

func (m claimant) fails(what string, err error, kind honeyant.Kind) {
	m.t.Helper()
	if !errors.Is(err, kind) {
		m.t.Errorf("%s: got %v, want %v", what, err, kind)
	}
}

func (m claimant) ino(path string) honeyant.Ino {
	m.t.Helper()
	a, err := m.Stat(path)
	m.ok(err, m.v.Publish(m.t.Context(), a.Ino))
	return a.Ino
}

func (m claimant) take(path string, force bool) error {
	_, err := vfs.OwnersOf(m.v).Take(m.t.Context(), m.ino(path), "test", force)
	return err
}

func (m claimant) release(path string) error {
	return vfs.OwnersOf(m.v).Release(m.t.Context(), m.ino(path), 0)
}

func (m claimant) put(paths ...string) {
	m.t.Helper()
	for _, path := range paths {
		vfstest.WriteFile(m.t, m.FS, path, []byte("old"))
	}
}

func (m claimant) holds(path, want string) {
	m.t.Helper()
	if got := string(vfstest.ReadFile(m.t, m.FS, path)); got != want {
		m.t.Errorf("%s holds %q, want %q", path, got, want)
	}
}

func (m claimant) mayWrite(path string) error {
	f, err := m.Open(path, os.O_WRONLY)
	if err != nil {
		return err
	}
	return f.Close()
}

// dirty returns a file with bytes that are not stored yet.
func (m claimant) dirty(path, text string) *vfs.File {
	m.t.Helper()
	f, err := m.v.Open(m.t.Context(), m.ino(path), vfs.OpenFlags{Read: true, Write: true})
	m.ok(err)
	m.t.Cleanup(func() { _ = f.Release(context.Background(), 0) })
	m.ok(m.write(f, text))
	return f
}

func (m claimant) write(f *vfs.File, text string) error {
	_, err := f.WriteAt(m.t.Context(), []byte(text), 0, vfs.WriteFlags{})
	return err
}

// before calls f before each operation with the given code.
func (m claimant) before(code meta.Code, f func()) {
	around := func(op meta.Op, do func()) {
		if op.Code() == code {
			f()
		}
		do()
	}
	m.s.Around.Store(&around)
}

func TestOnlyTheOwnerChangesATree(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		b.ok(b.Mkdir("db/sub"), b.Mkdir("db/empty"))
		b.put("out", "db/f")
		for n := range 450 { // more than two steps of MarkTree; the last are still in b's journal
			b.put(fmt.Sprint("db/sub/", n))
		}
		a.ok(a.take("db", false))
		ctx, f := t.Context(), b.ino("db/f")
		_, create := b.Open("db/new", os.O_CREATE|os.O_WRONLY)
		_, existing := b.Open("db/f", os.O_CREATE|os.O_WRONLY)
		_, truncate := b.v.SetAttr(ctx, &meta.SetAttr{Ino: f, Valid: meta.SetSize})
		_, xattr := b.s.Do(ctx, &meta.SetXattr{Volume: honeyant.MainVolume, Ino: f, Name: "user.a", Value: []byte("b")})
		_, commit := b.s.Do(ctx, &meta.Commit{Volume: honeyant.MainVolume, Ino: f, MinSize: 9})
		_, punch := b.s.Do(ctx, &meta.Punch{Volume: honeyant.MainVolume, Ino: f, Length: 2})
		_, clone := b.s.Do(ctx, &meta.Clone{Volume: honeyant.MainVolume, Src: b.ino("out"), Dst: f, Length: 3})
		for what, err := range map[string]error{
			"create": create, "create of a file that exists": existing, "truncate": truncate, "xattr": xattr, "commit": commit, "punch": punch, "clone": clone,
			"mkdir": b.Mkdir("db/d"), "symlink": b.Symlink("x", "db/l"), "link": b.Link("db/f", "db/l"), "chmod": b.Chmod("db/f", 0),
			"unlink": b.Remove("db/f"), "rmdir": b.Remove("db/empty"), "rename": b.Rename("db/f", "db/g"),
			"move out": b.Rename("db/f", "g"), "move in": b.Rename("out", "db/f"), "rename of the top": b.Rename("db", "other"),
		} {
			b.fails(what, err, honeyant.ReadOnly)
		}
		for n := range 450 {
			b.fails("an old file", b.mayWrite(fmt.Sprint("db/sub/", n)), honeyant.ReadOnly)
		}
		b.holds("db/sub/449", "old")
		b.holds("db/f", "old")

		time.Sleep(2 * time.Second)
		a.ok(a.Mkdir("db/d"))
		for n := range 20 {
			a.put(fmt.Sprint("db/d/", n))
		}
		if a.v.Stats().Journal.Records == 0 {
			t.Error("the owner does not work under leases")
		}
		b.holds("db/d/19", "old")
		b.fails("a new file", b.mayWrite("db/d/19"), honeyant.ReadOnly)
		a.ok(a.release("db"), b.mayWrite("db/f"), b.Mkdir("db/free"), a.Mkdir("db/free too"))
	})
}

func TestTheBorderOfATree(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.Mkdir("db/sub"), a.Mkdir("up"), a.Mkdir("up/other"), a.Mkdir("third"))
		a.put("db/leaves", "db/linked", "enters", "outside")
		a.ok(a.Link("db/linked", "alias"), a.Link("db/linked", "third/alias"), a.take("db", false), a.take("up/other", false))

		a.ok(a.Rename("db/leaves", "left"), a.Rename("enters", "db/entered"), b.mayWrite("left"))
		b.fails("a file that was moved in", b.mayWrite("db/entered"), honeyant.ReadOnly)
		for what, err := range map[string]error{
			"a directory moves out": a.Rename("db/sub", "sub"), "a directory moves in": a.Rename("third", "db/third"),
			"a tree moves in": a.Rename("up/other", "db/other"), "a tree's parent moves in": a.Rename("up", "db/up"),
			"a linked file moves out": a.Rename("db/linked", "linked"),
			"a link leads in":         a.Link("db/entered", "link"), "a link leads out": a.Link("outside", "db/link"),
		} {
			a.fails(what, err, honeyant.CrossDevice)
		}

		b.fails("an older link", b.mayWrite("alias"), honeyant.ReadOnly)
		a.ok(a.Rename("alias", "alias2"))
		b.fails("an older link after a rename", b.mayWrite("alias2"), honeyant.ReadOnly)
		b.fails("a tree with a link into another", b.take("third", false), honeyant.Invalid)
		a.ok(a.Mkdir("third/still free"), a.Remove("third/alias"), a.Remove("db/linked"), a.Rename("alias2", "alias"), b.mayWrite("alias"))

		b.fails("a tree in a tree", b.take("db/sub", false), honeyant.Invalid)
		a.ok(a.release("up/other"))
		b.fails("a tree around a released one", b.take("up", false), honeyant.Invalid)
		b.ok(vfs.OwnersOf(b.v).Forget(t.Context(), b.ino("up/other")), b.take("up", false))
		a.fails("the former tree in the new one", a.Mkdir("up/other/d"), honeyant.ReadOnly)

		// The ownership moves with the directory, and ends with it.
		a.ok(a.Mkdir("above"), a.Rename("db", "above/db"), b.Rename("above", "moved"))
		b.fails("the moved tree", b.Mkdir("moved/db/d"), honeyant.ReadOnly)
		a.ok(a.Remove("moved/db/sub"), a.Remove("moved/db/entered"))
		b.fails("rmdir of the top", b.Remove("moved/db"), honeyant.ReadOnly)
		a.ok(a.Remove("moved/db"), b.take("moved", false))
		time.Sleep(2 * time.Second)
		before := a.s.Calls[meta.CodeListOwners].Load()
		if time.Sleep(time.Minute); a.s.Calls[meta.CodeListOwners].Load() != before {
			t.Error("an idle machine keeps asking for the owners")
		}
	})
}

// Names that move behind the walk of a first take are marked all the same, and a take that was
// given up continues.
func TestMarkingMissesNothing(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.Mkdir("db/large"), a.Mkdir("db/large/late"), a.Mkdir("db/large/late/sub"))
		a.put("db/large/late/sub/f", "db/large/late/g", "db/large/late/h")
		for n := range 500 {
			a.put(fmt.Sprint("db/large/", n))
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		steps := 0
		a.before(meta.CodeMarkTree, func() {
			if steps++; steps == 2 {
				cancel()
			}
		})
		_, err := vfs.OwnersOf(a.v).Take(ctx, a.ino("db"), "", false)
		a.fails("the first take", err, honeyant.Interrupted)
		a.s.Around.Store(nil)
		if at, _ := a.Stat("db/large/late/g"); at.Tree != 0 {
			t.Fatal("the walk has come too far")
		}
		a.ok(a.Rename("db/large/late/sub", "db/sub"), a.Rename("db/large/late/g", "db/g"), a.Link("db/large/late/h", "db/h"), a.take("db", false))
		for _, path := range []string{"db/sub/f", "db/g", "db/h", "db/large/499"} {
			b.fails(path, b.mayWrite(path), honeyant.ReadOnly)
		}
	})
}

func TestReleaseStoresAndFences(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.put("db/f", "out")
		f := a.dirty("db/f", "one")
		a.ok(a.take("db", false), a.take("db", false), a.write(f, "two"))
		out := a.dirty("out", "one")
		reader, err := a.Open("db/f", os.O_RDONLY)
		a.ok(err, a.release("db"))
		b.ok(b.take("db", false))
		b.holds("db/f", "two")
		b.ok(b.release("db"), a.take("db", false), a.write(out, "two"))
		_, copied := out.CopyRange(t.Context(), 0, f, 0, 3)
		_, truncated := a.v.SetAttr(f.Through(t.Context()), &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetSize})
		for what, err := range map[string]error{"write": a.write(f, "old"), "fallocate": f.Allocate(t.Context(), 0, 0, 9), "copy": copied, "truncate": truncated} {
			a.fails(what, err, honeyant.ReadOnly)
		}
		_, err = reader.ReadAt(make([]byte, 3), 0)
		a.ok(err, reader.Close())
		a.holds("db/f", "two")
	})
}

// A machine that wrote while the tree had no owner keeps its writes, and loses its descriptors.
func TestTakeLetsOthersStoreFirst(t *testing.T) {
	for _, released := range []bool{false, true} {
		withClaimants(t, func(t *testing.T, a, b claimant) {
			if released {
				a.ok(a.take("db", false), a.release("db"))
			}
			dir := a.ino("db")
			time.Sleep(2 * time.Second)
			b.put("db/1", "db/2", "db/3", "db/f")
			f := b.dirty("db/f", "new")
			b.put("db/last")
			_, err := vfs.OwnersOf(a.v).Take(t.Context(), dir, "", false)
			a.ok(err)
			b.fails("a create after the take", b.Mkdir("db/d"), honeyant.ReadOnly)
			a.holds("db/f", "new")
			a.holds("db/last", "old")
			time.Sleep(time.Second)
			a.ok(a.release("db"))
			b.fails("its descriptor", b.write(f, "old"), honeyant.ReadOnly)
		})
	}
}

// The session of a machine that never was the owner lives on. The leader checks its journal.
func TestALateJournalIsRefused(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.take("db", false), a.release("db"))
		dir := a.ino("db")
		time.Sleep(2 * time.Second)
		b.put("db/1", "db/2", "db/3")
		b.ok(b.v.Sync(t.Context()))
		taken := make(chan struct{})
		b.before(meta.CodeFlush, func() { <-taken })
		b.put("db/late")
		_, err := vfs.OwnersOf(a.v).Take(t.Context(), dir, "", false)
		close(taken)
		a.ok(err)
		b.fails("sync", b.v.Sync(t.Context()), honeyant.Unavailable)
		_, err = a.Stat("db/late")
		a.fails("the late file", err, honeyant.NotExist)
	})
}

func TestForceSparesAnOwnerThatAnswers(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		withClaimants(t, func(t *testing.T, a, b claimant) {
			ctx, lock := t.Context(), filelock.Lock{Kind: filelock.Posix, Owner: 1, Write: true, End: math.MaxInt64}
			a.put("db/f", "out")
			a.ok(a.take("db", false))
			dir, inside, outside := b.ino("db"), b.ino("db/f"), b.ino("out")
			b.fails("a take without force", b.take("db", false), honeyant.Conflict)
			time.Sleep(2 * time.Second)
			a.ok(a.v.SetLock(ctx, inside, lock, false), a.v.SetLock(ctx, outside, lock, false))
			f := a.dirty("db/f", "new")
			taken := make(chan struct{})
			if hangs { // it renews its session, and does nothing else
				a.before(meta.CodeListOwners, func() { <-taken })
			}
			began := time.Now()
			_, err := vfs.OwnersOf(b.v).Take(ctx, dir, "", true)
			close(taken)
			if took := time.Since(began); took > 5*time.Second || !hangs && took > time.Second {
				t.Errorf("the take took %v", took)
			}
			b.ok(err, b.v.SetLock(ctx, inside, lock, false))
			b.holds("db/f", "new")
			if time.Sleep(time.Second); a.s.Fenced() != hangs {
				t.Errorf("the owner hangs: %v; its session is over: %v", hangs, a.s.Fenced())
			}
			if hangs {
				a.ok(a.v.Reset(ctx, a.c.NewLeased(t, nil)))
			} else {
				b.fails("the owner's other lock", b.v.SetLock(ctx, outside, lock, false), honeyant.Conflict)
			}
			b.ok(b.release("db"))
			a.fails("the old owner", a.Mkdir("db/d"), honeyant.ReadOnly)
			a.fails("its release", a.release("db"), honeyant.Stale)
			a.ok(a.take("db", false))
			a.fails("its descriptor", a.write(f, "old"), honeyant.ReadOnly)
		})
	}
}

// The tree changes hands between a machine's look at it and its take.
func TestATakeForAnOldEpochIsRepeated(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.put("db/f")
		a.ok(a.take("db", false), a.release("db"))
		time.Sleep(2 * time.Second)
		f := a.dirty("db/f", "new")
		a.before(meta.CodeTakeOwner, func() {
			a.s.Around.Store(nil)
			b.ok(b.take("db", false), b.s.Close(t.Context()))
			time.Sleep(5 * time.Second)
		})
		a.ok(a.take("db", false))
		for range 2 { // the first may only report a lost write
			a.fails("the descriptor from before the other owner", a.write(f, "old"), honeyant.ReadOnly)
		}
	})
}

func TestTreesWithoutAnOwnerCostNothing(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		work := func(dir string) int64 {
			time.Sleep(2 * time.Minute)
			before := a.s.All()
			a.ok(a.Mkdir(dir))
			for n := range 20 {
				a.put(fmt.Sprint(dir, "/", n))
			}
			a.ok(a.Rename(dir+"/1", dir+"/2"), a.Link(dir+"/2", dir+"/1"), a.v.Sync(t.Context()))
			return a.s.All() - before
		}
		work("warm")
		without := work("before")
		if n := a.s.Calls[meta.CodeListOwners].Load(); n > 0 {
			t.Errorf("%d questions for owners in a colony without any", n)
		}
		a.ok(a.Mkdir("up"), a.Mkdir("up/db"), b.take("up/db", false))
		work("warm again") // at the leader, where it ends the other machine's lease on the root
		work("warm once more")
		if with := work("after"); with != without {
			t.Errorf("%d calls beside a tree with an owner, %d without", with, without)
		}
	})
}

// An owner that steps back keeps its session. It must not go on under the leases that it had.
func TestAnOwnerThatStepsBackReturnsItsLeases(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.take("db", false))
		dir := a.ino("db")
		time.Sleep(2 * time.Second)
		a.put("db/1", "db/2", "db/3")
		all, err := meta.Do(t.Context(), b.s, &meta.ListOwners{Volume: honeyant.MainVolume})
		a.ok(err)
		_, err = b.s.Do(t.Context(), &meta.TakeOwner{Volume: honeyant.MainVolume, Ino: dir, Known: all.Epoch, Ask: true})
		a.ok(err)
		time.Sleep(time.Second)
		a.fails("chmod", a.Chmod("db/3", 0), honeyant.ReadOnly)
	})
}
