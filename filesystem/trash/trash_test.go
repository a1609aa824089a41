package trash_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

// rig is a colony in memory with two machines, and the job at the leader.
type rig struct {
	trash.Bin
	t     *testing.T
	c     *vfstest.Cluster
	v     *vfs.Volume
	a, b  vfstest.FS
	ahead atomic.Int64 // of the job's clock
}

func run(t *testing.T, maxFiles uint64, test func(t *testing.T, r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, c: vfstest.NewCluster(t, 3, 1<<30)}
		r.Bin = trash.Bin{Meta: r.c.Leader.Direct(), State: r.c.State(), Volume: honeyant.MainVolume}
		r.v, _ = r.c.OpenLeased(t, nil)
		other, _ := r.c.OpenLeased(t, nil)
		r.a, r.b = vfstest.OverVolume(r.v), vfstest.OverVolume(other)
		var g worker.Group
		defer g.Close()
		r.ok(g.Start(t.Context(), r.Job(trash.JobOptions{
			Map: r.c.Map, Full: r.c.Full.Load, MaxFiles: maxFiles,
			Now: func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) },
		})))
		time.Sleep(time.Second)
		test(t, r)
		r.paths()
		r.ok(r.v.Sync(t.Context()), metatest.Sound(r.State))
	})
}

func (r *rig) ok(errs ...error) {
	r.t.Helper()
	if err := errors.Join(errs...); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) add(name, text string, sync bool) {
	r.t.Helper()
	f, err := r.a.Open(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND)
	r.ok(err)
	if _, err = f.WriteAt([]byte(text), 0); sync {
		r.ok(f.Sync())
	}
	r.ok(err, f.Close())
}

func (r *rig) holds(name, text string) {
	r.t.Helper()
	f, err := r.b.Open(name, os.O_RDONLY)
	r.ok(err)
	got := make([]byte, len(text)+1)
	n, err := f.ReadAt(got, 0)
	if r.ok(err, f.Close()); string(got[:n]) != text {
		r.t.Errorf("%s has %d bytes, %.20q; want %d, %.20q", name, n, got, len(text), text)
	}
}

func (r *rig) stat(name string) honeyant.Attr {
	r.t.Helper()
	a, err := r.b.Stat(name)
	r.ok(err)
	return a
}

func (r *rig) remove(names ...string) {
	r.t.Helper()
	for _, name := range names {
		r.ok(r.a.Remove(name))
	}
}

// paths lets the job catch up, and lists the trash.
func (r *rig) paths() (all []string) {
	time.Sleep(5 * time.Second)
	l, err := r.List(r.t.Context(), "", 1000)
	r.ok(err)
	for _, e := range l.Entries {
		all = append(all, e.Path)
	}
	return all
}

func (r *rig) expect(paths ...string) {
	r.t.Helper()
	if got := r.paths(); !slices.Equal(slices.Sorted(slices.Values(got)), paths) {
		r.t.Errorf("the trash has %q, want %q", got, paths)
	}
}

func (r *rig) restore(w trash.Wanted) (files uint64, calls int) {
	r.t.Helper()
	for next := &w; next != nil; calls++ {
		done, err := r.Restore(r.t.Context(), *next)
		r.ok(err)
		files, next = files+done.Files, done.Next
	}
	return files, calls
}

var large = strings.Repeat("0123456789", 30_000)

func TestATreeComesBack(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"), r.a.Mkdir("d/sub"), r.a.Mkdir("d/empty"), r.a.Chmod("d/sub", 0o2750), r.a.Symlink("sub/写真", "d/to"))
		r.add("d/junk", "old", true)
		r.remove("d/junk")
		time.Sleep(time.Minute)
		r.add("d/sub/写真", large, true)
		r.add("d/none", "", true)
		r.ok(r.a.Link("d/sub/写真", "d/hard"))
		was := r.stat("d/hard")
		_, err := r.Meta.Do(t.Context(), &meta.SetXattr{Volume: r.Volume, Ino: was.Ino, Name: "user.tag", Value: []byte("x")})
		r.ok(err)
		r.remove("d/hard", "d/sub/写真", "d/sub", "d/empty", "d/to", "d/none", "d")

		if files, _ := r.restore(trash.Wanted{Path: "d"}); files != 7 {
			t.Errorf("%d restored", files)
		}
		r.holds("d/sub/写真", large)
		is := r.stat("d/hard")
		_, err = r.Meta.Do(t.Context(), &meta.GetXattr{Volume: r.Volume, Ino: is.Ino, Name: "user.tag"})
		if err != nil || is.Nlink != 2 || is.Mtime != was.Mtime || r.stat("d/sub").Mode&0o7777 != 0o2750 {
			t.Errorf("was %+v, is %+v: %v", was, is, err)
		}
		r.expect("/d/junk")
	})
}

func TestVersionsNeverOverwrite(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		began := time.Now()
		for _, text := range []string{"one", "two", "three", "four"} {
			r.add("new", text, false)
			r.ok(r.a.Rename("new", "f"))
			time.Sleep(time.Second)
		}
		r.restore(trash.Wanted{Path: "f"})
		if _, err := r.Restore(t.Context(), trash.Wanted{Path: "f"}); !errors.Is(err, honeyant.Exist) {
			t.Error(err)
		}
		r.restore(trash.Wanted{Path: "f", Since: began, To: "a/b"})
		r.holds("f", "four")
		r.holds("f@trash", "three")
		r.holds("a/b", "one")
	})
}

func TestAFileIsKeptWholeOrNotAtAll(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.add("log", large, true)
		r.add("log", large, false)
		r.add("temp", large, false)
		r.remove("temp", "log")
		r.expect("/log")
		r.restore(trash.Wanted{Path: "/"})
		r.holds("log", large+large)
	})
}

func TestTheTrashIsPrivate(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		r.add("d/secret", "s", true)
		r.remove("d/secret", "d")
		r.paths()
		if names, _ := r.b.ReadDir("."); len(names) > 0 || r.stat(".trash").Mode&0o777 != 0o700 {
			t.Errorf("the root lists %q; .trash is %+v", names, r.stat(".trash"))
		}
		hours, err := r.b.ReadDir(".trash")
		r.ok(err)
		shown := path.Join(".trash", hours[0], "d/secret")
		r.holds(shown, "s")
		for _, err := range []error{r.a.Remove(shown), r.a.Chmod(".trash", 0o777), r.a.Remove(".trash"), r.a.Link(shown, "l"), r.a.Rename(".trash", "t")} {
			if !errors.Is(err, honeyant.ReadOnly) {
				t.Error(err)
			}
		}
		_, err = r.v.Make(t.Context(), vfs.NewNode{Parent: honeyant.RootIno, Name: "d", Mode: honeyant.ModeDir | 0o777, UID: 4711})
		r.ok(err)
		if _, err := r.Restore(t.Context(), trash.Wanted{Path: "d/secret"}); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("restored into another user's directory: %v", err)
		}
	})
}

func TestAUsersOwnTrashDirectoryStays(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir(".trash"))
		r.add(".trash/note", "n", true)
		r.remove(".trash/note")
		r.expect("/.trash/note")
		r.restore(trash.Wanted{Path: ".trash/note"})
		r.holds(".trash/note", "n")
	})
}

func TestRetention(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		for dir, seconds := range map[string]int64{"off": -1, "hour": 3600, "week": 0} {
			r.ok(r.a.Mkdir(dir), r.a.Mkdir(dir+"/d"))
			_, err := r.Meta.Do(t.Context(), &meta.SetRetention{Volume: r.Volume, Ino: r.stat(dir).Ino, Seconds: seconds})
			r.ok(err)
			r.add(dir+"/d/f", large, true)
			r.remove(dir + "/d/f")
		}
		r.c.SetDown(1, true) // is no lack of space
		r.c.SetDown(2, true)
		r.expect("/hour/d/f", "/week/d/f")
		r.ahead.Add(int64(6 * 24 * time.Hour))
		r.expect("/week/d/f")
		r.ahead.Add(int64(24 * time.Hour))
		r.expect()
		if s, err := r.v.StatFS(t.Context()); err != nil || s.UsedBytes != 0 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

func TestBoundsAndLongRestores(t *testing.T) {
	run(t, 500, func(t *testing.T, r *rig) {
		for n := range 700 {
			r.add(fmt.Sprint(n), "x", false)
			r.remove(fmt.Sprint(n))
		}
		left := r.paths()
		if len(left) > 500 || len(left) < 490 || !slices.Contains(left, "/699") || slices.Contains(left, "/0") {
			t.Errorf("%d entries: %q", len(left), left)
		}
		r.Meta = slow{r.Meta}
		if files, calls := r.restore(trash.Wanted{Path: "/"}); int(files) != len(left) || calls < 2 {
			t.Errorf("%d of %d files in %d calls", files, len(left), calls)
		}
		r.remove("699")
		r.expect("/699")
		r.c.Full.Store(true)
		r.remove("698")
		r.expect()
	})
}

type slow struct{ meta.Doer }

func (s slow) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	time.Sleep(time.Second)
	return s.Doer.Do(ctx, op)
}
