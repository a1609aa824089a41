package snapshot_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a colony in memory with two mounts, a and b, and a Manager at the leader.
type rig struct {
	t      *testing.T
	c      *vfstest.Cluster
	va, vb *vfs.Volume
	a, b   vfstest.FS
	keeper *snapshot.Manager
	group  *worker.Group
	ahead  atomic.Int64 // of the Manager's clock: a month of heartbeats would take long
	most   uint64       // MaxInodes
	state  kv.Reader    // nil: snapshots are made of clones
	gone   func(*meta.ChunkInfo) bool
	inUse  func(context.Context, string) bool
	walls  []string
	room   func() (snapshot.Space, error)
}

func (r *rig) now() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }

// pass lets time go by for the Manager.
func (r *rig) pass(d time.Duration) {
	r.ahead.Add(int64(d))
	time.Sleep(time.Minute)
}

// run tests both kinds of snapshots.
func run(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Run("clones", func(t *testing.T) { runAs(t, true, test) })
	t.Run("views", func(t *testing.T) { runAs(t, false, test) })
}

func runAs(t *testing.T, clones bool, test func(t *testing.T, r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, c: vfstest.NewCluster(t, 3, 1<<30)}
		r.va, _ = r.c.OpenLeased(t, nil)
		r.vb, _ = r.c.OpenLeased(t, nil)
		r.a, r.b = vfstest.OverVolume(r.va), vfstest.OverVolume(r.vb)
		if !clones {
			r.state = r.c.State()
		}
		r.lead(r.c.Leader.Direct())
		t.Cleanup(func() { r.group.Close() })
		test(t, r)
		synctest.Wait()
		r.ok(metatest.Sound(r.c.State()))
	})
}

// lead lets another Manager take over, as when the leader changes.
func (r *rig) lead(m meta.Doer) {
	if r.group != nil {
		r.group.Close()
	}
	r.keeper = snapshot.New(snapshot.Options{Meta: m, Volume: honeyant.MainVolume, Now: r.now, MaxInodes: r.most, State: r.state, Gone: r.gone, InUse: r.inUse, Room: r.room,
		Walls: func(context.Context) []string { return r.walls }, Mark: privateMark})
	r.group = new(worker.Group)
	if err := r.keeper.Start(context.Background(), r.group); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// list is the names of the snapshots that are ready.
func (r *rig) list() (names []string) {
	r.t.Helper()
	all, err := r.keeper.List(r.t.Context())
	r.ok(err)
	for _, s := range all {
		if s.State == snapshot.Ready {
			names = append(names, s.Name)
		}
	}
	return names
}

// create makes a snapshot and waits for it.
func (r *rig) create(path, name string) snapshot.Snapshot {
	r.t.Helper()
	s, err := r.keeper.Create(r.t.Context(), path, name)
	r.ok(err)
	defer time.Sleep(time.Millisecond) // snapshots are ordered by time, and fake time may stand still
	return r.await(s.Name)
}

func (r *rig) await(name string) snapshot.Snapshot {
	r.t.Helper()
	for range 10000 {
		all, err := r.keeper.List(r.t.Context())
		r.ok(err)
		if n := slices.IndexFunc(all, func(s snapshot.Snapshot) bool { return s.Name == name }); n >= 0 && all[n].State != snapshot.Making {
			return all[n]
		}
		time.Sleep(10 * time.Millisecond)
	}
	r.t.Fatalf("%s does not get ready: %+v", name, r.group.List())
	return snapshot.Snapshot{}
}

func (r *rig) restore(w snapshot.Wanted) (snapshot.Restored, error) {
	r.t.Helper()
	now, err := r.keeper.Restore(r.t.Context(), r.group, w)
	for err == nil && !now.Done {
		time.Sleep(10 * time.Millisecond)
		now, err = r.keeper.Restored(now.ID)
	}
	return now, err
}

func save(t testing.TB, fs vfstest.FS, name string, data []byte) {
	t.Helper()
	f, err := fs.Open(name, os.O_CREATE|os.O_RDWR|os.O_TRUNC)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

func load(t testing.TB, fs vfstest.FS, name string) []byte {
	t.Helper()
	f, err := fs.Open(name, os.O_RDONLY)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, size)
	if _, err := f.ReadAt(data, 0); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return data
}

func pattern(n, seed int) []byte {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(i*7 + i>>8 + seed)
	}
	return data
}

// describe tells all that programs see of a tree, line by line.
func describe(t testing.TB, fs vfstest.FS, top string) (lines []string) {
	t.Helper()
	first := map[honeyant.Ino]string{}
	var walk func(at string)
	walk = func(at string) {
		a, err := fs.Stat(path.Join(top, at))
		if err != nil {
			t.Fatalf("%s: %v", path.Join(top, at), err)
		}
		line := fmt.Sprintf("%s mode %o owner %d:%d links %d mtime %d.%09d", at, a.Mode, a.UID, a.GID, a.Nlink, a.Mtime.Sec, a.Mtime.Nsec)
		switch {
		case a.IsDir():
			names, err := fs.ReadDir(path.Join(top, at))
			if err != nil {
				t.Fatal(err)
			}
			slices.Sort(names)
			lines = append(lines, line)
			for _, name := range names {
				walk(path.Join(at, name))
			}
			return
		case a.IsSymlink():
			to, err := fs.ReadLink(path.Join(top, at))
			line += fmt.Sprintf(" to %s %v", to, err)
		default:
			if first[a.Ino] == "" {
				first[a.Ino] = at
			}
			line += fmt.Sprintf(" is %s size %d blocks %d %x", first[a.Ino], a.Size, a.Blocks, sha256.Sum256(load(t, fs, path.Join(top, at))))
		}
		lines = append(lines, line)
	}
	walk(".")
	return lines
}

func same(t testing.TB, what string, was, is []string) {
	t.Helper()
	if slices.Equal(was, is) {
		return
	}
	for n := range max(len(was), len(is)) {
		if n >= len(was) || n >= len(is) || was[n] != is[n] {
			t.Errorf("%s: was\n%v\nis\n%v", what, was[n:min(n+3, len(was))], is[min(n, len(is)):min(n+3, len(is))])
			return
		}
	}
}

// removeAll is rm -rf.
func removeAll(t testing.TB, fs vfstest.FS, at string) {
	t.Helper()
	a, err := fs.Stat(at)
	if err != nil {
		t.Fatal(err)
	}
	if a.IsDir() {
		names, err := fs.ReadDir(at)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			removeAll(t, fs, path.Join(at, name))
		}
	}
	if err := fs.Remove(at); err != nil {
		t.Fatal(err)
	}
}

// plant makes a tree with all that a tree may have.
func plant(t testing.TB, fs vfstest.FS, top string) {
	t.Helper()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(fs.Mkdir(top))
	for d := range 6 {
		dir := fmt.Sprintf("%s/dir%d", top, d)
		ok(fs.Mkdir(dir))
		for n := range 20 {
			save(t, fs, fmt.Sprintf("%s/file%d", dir, n), pattern(n*n*100, d*n))
		}
		ok(fs.Symlink("../dir0/file1", dir+"/symlink"))
		ok(fs.Link(fmt.Sprintf("%s/dir0/file%d", top, d+5), dir+"/hard"))
		ok(fs.Chmod(dir, 0o2711))
	}
	save(t, fs, top+"/large", pattern(9<<20+77, 3))
	sparse, err := fs.Open(top+"/sparse", os.O_CREATE|os.O_RDWR)
	ok(err)
	for _, at := range []int64{0, 5 << 20, 20 << 20} {
		_, err = sparse.WriteAt(pattern(70000, int(at>>20)), at)
		ok(err)
	}
	ok(sparse.Truncate(30 << 20))
	ok(sparse.Close())
	ok(fs.Mkdir(top + "/empty"))
}
