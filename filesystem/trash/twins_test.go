package trash_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// has compares the names in a directory.
func (r *bare) has(dir string, want ...string) {
	r.t.Helper()
	var names []string
	for _, e := range r.entries(r.ino(dir)) {
		names = append(names, e.Name)
	}
	if slices.Sort(names); !slices.Equal(names, want) {
		r.t.Errorf("%s has %q, want %q", dir, names, want)
	}
}

func misses(t *testing.T, done trash.Restored, want ...string) {
	t.Helper()
	var got []string
	for _, one := range done.Report.Missing {
		got = append(got, one.Path)
	}
	if !slices.Equal(got, want) || int(done.Missing) != len(want) {
		t.Errorf("%d are missing: %+v, want %q", done.Missing, done.Report.Missing, want)
	}
}

const moment = time.Millisecond

func TestADirectoryComesBackBesideANewOne(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		r.make("/d/", "/d/both", "/d/old", "/d/sub/", "/d/sub/old")
		r.remove("/d", moment)
		r.make("/d/", "/d/both", "/d/new", "/d/sub/", "/d/sub/new", "/d/old", "/elsewhere/", "/elsewhere/d/")
		r.remove("/d/old", moment)
		r.remove("/d/sub/new", moment)
		if _, err := r.RestoreAll(t.Context(), trash.Wanted{Path: "/d", To: "/elsewhere"}); !errors.Is(err, honeyant.Exist) {
			t.Errorf("into another directory of its name: %v", err)
		}
		done := r.restoreAll(trash.Wanted{Path: "/d"})
		if misses(t, done); done.Path != "/d@trash" || done.Skipped != 2 {
			t.Errorf("%+v, %+v", done, done.Report)
		}
		r.has("/d@trash", "both", "old", "sub")
		r.has("/d@trash/sub", "old")
		r.has("/d", "both", "new", "sub")

		misses(t, r.restoreAll(trash.Wanted{Path: "/d"}))
		r.has("/d", "both", "new", "old", "sub")
		r.has("/d/sub", "new")
	})
}

func TestALaterDeletionInTheNewDirectoryComesFirst(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		r.make("/d/", "/d/old")
		r.remove("/d", moment)
		r.make("/d/", "/d/new")
		r.remove("/d/new", time.Hour)
		misses(t, r.restoreAll(trash.Wanted{Path: "/d"}))
		r.has("/d", "new")
		misses(t, r.restoreAll(trash.Wanted{Path: "/d"}))
		r.has("/d@trash", "old")
	})
}

func TestANewDirectoryBelowIsLeftAlone(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		r.make("/a/", "/a/old", "/b")
		r.remove("/a", moment)
		r.remove("/b", moment)
		r.make("/a/")
		misses(t, r.restoreAll(trash.Wanted{Path: "/"}), "/a", "/a/old")
		r.has("/", "a", "b")
		r.has("/a")
		misses(t, r.restoreAll(trash.Wanted{Path: "/"}), "/a", "/a/old")
		misses(t, r.restoreAll(trash.Wanted{Path: "/a"}))
		r.has("/a@trash", "old")
	})
}

func TestTwoDeletedDirectoriesStayApart(t *testing.T) {
	for _, level := range []wire.Level{2, wire.Third, wire.Newest} {
		r := newBare(t, level, nil)
		since := r.b.Env.Now.Std()
		for _, name := range []string{"first", "second"} {
			r.make("/d/", "/d/sub/", "/d/sub/"+name)
			r.remove("/d", time.Minute)
		}
		misses(t, r.restoreAll(trash.Wanted{Path: "/d", Since: since}), "/d", "/d/sub", "/d/sub/first")
		r.has("/d/sub", "second")
		misses(t, r.restoreAll(trash.Wanted{Path: "/d", Since: since}))
		r.has("/d@trash/sub", "first")
		r.has("/d/sub", "second")
	}
}

// Once the directory is back, only a note tells whose entries are left.
func TestTheRestOfADirectoryNeverJoinsTheNewOne(t *testing.T) {
	for _, steps := range []int{0, 1, 3} {
		r := newBare(t, wire.Newest, nil)
		since := r.b.Env.Now.Std()
		r.make("/d/", "/d/earlier", "/d/a", "/d/b", "/d/c", "/d/e")
		r.remove("/d/earlier", moment)
		r.pass(time.Minute)
		r.remove("/d", moment)
		r.make("/d/")
		left, crash := steps, errors.New("crash")
		r.before = func(op meta.Op) error {
			if op.Code() == meta.CodeUndelete {
				if left--; left < 0 {
					return crash
				}
			}
			return nil
		}
		if _, err := r.RestoreAll(t.Context(), trash.Wanted{Path: "/d"}); !errors.Is(err, crash) {
			t.Fatalf("after %d steps: %v", steps, err)
		}
		r.before = nil
		misses(t, r.restoreAll(trash.Wanted{Path: "/d"}))
		r.has("/d@trash", "a", "b", "c", "e")
		misses(t, r.restoreAll(trash.Wanted{Path: "/d", Since: since}), "/d/earlier")
		r.has("/d")
		r.restoreAll(trash.Wanted{Path: "/d", To: "/rest"})
		r.has("/rest", "earlier")
		r.endsEmpty()
	}
}

func TestTheSlicesOfARestoreKeepTwinsApart(t *testing.T) {
	levels(t, func(t *testing.T, r *bare) {
		top := "/" + strings.Repeat("d", 240) // so that a slice ends soon
		r.fill(top, 600)
		r.remove(top, 0)
		r.make(top+"/", top+"/z")
		r.remove(top+"/z", moment)
		calls := 0
		for next := (&trash.Wanted{Path: top}); next != nil; calls++ {
			done, err := r.Restore(t.Context(), *next)
			r.ok(err)
			misses(t, done)
			next = done.Next
		}
		if got := r.count(r.ino(top + "@trash")); got != 601 || calls < 2 {
			t.Errorf("%d names in %d calls", got, calls)
		}
		r.has(top)
	})
}

func TestWhatIsNotBackIsMissing(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		for _, name := range []string{"again", "fine", "open", "saved"} {
			r.add("d/"+name, name, true)
		}
		r.add("d/lost", large, true)
		r.add("d/empty.lock", "", true)
		f, err := r.a.Open("d/open", os.O_RDONLY)
		r.ok(err)
		for _, name := range []string{"again", "fine", "open", "lost", "empty.lock"} {
			time.Sleep(moment)
			r.remove("d/" + name)
		}
		r.add("d/again", "new", true)
		r.add("d/draft", "new", true)
		r.ok(r.a.Rename("d/draft", "d/saved"))
		r.Chunks = allGone{}
		done, err := r.Restore(t.Context(), trash.Wanted{Path: "d"})
		r.ok(err)
		misses(t, done, "/d/again", "/d/lost", "/d/open")
		r.lists("d", "again", "fine", "lost", "saved")
		r.refuses(trash.Wanted{Path: "d/open"}, honeyant.Conflict)
		r.ok(f.Close())
		r.restore(trash.Wanted{Path: "d/open"})
	})
}

type allGone struct{}

func (allGone) Gone(*meta.ChunkInfo) bool { return true }
