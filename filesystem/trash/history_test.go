package trash_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func (r *bare) history(q record.TrashQuery) record.TrashPage {
	r.t.Helper()
	_, err := r.Do(r.t.Context(), &meta.Reap{Volume: r.Volume})
	r.ok(err)
	page, err := r.History(r.t.Context(), q)
	r.ok(err)
	return page
}

func TestAHistoryHasOnlyWhatWasDeletedInItsDirectory(t *testing.T) {
	for _, level := range []wire.Level{wire.Third, wire.Newest} {
		r := newBare(t, level, nil)
		r.make("/anna/", "/anna/d/", "/anna/d/f", "/boss/", "/boss/project/", "/boss/project/pay")
		first := r.ino("/anna/d/f")
		r.make("/anna/d/new")
		r.rename("/anna/d/new", "/anna/d/f")
		r.remove("/anna/d/f", time.Minute)
		r.remove("/boss/project/pay", time.Minute)
		count := func(dir, name string, want int) []record.TrashedVersion {
			t.Helper()
			got := r.history(record.TrashQuery{Dir: dir, Name: name}).Entries
			if len(got) != want {
				t.Fatalf("level %d, %s in %s: %+v, want %d", level, name, dir, got, want)
			}
			return got
		}
		both := count("/anna", "d/f", 2)
		old := both[slices.IndexFunc(both, func(e record.TrashedVersion) bool { return e.Ino == uint64(first) })]
		if r.ino(old.Place) != first.ForSnapshot() {
			t.Errorf("the first state is not at its place: %+v", old)
		}
		pay := count("/boss", "project/pay", 1)[0]
		if got := r.history(record.TrashQuery{Dir: "/anna", Name: "d/f", ID: pay.ID}); len(got.Entries) > 0 {
			t.Errorf("an ID gives another path's entry: %+v", got)
		}
		count("/anna", "../boss/project/pay", 0)

		r.rename("/boss/project", "/anna/project")
		count("/anna", "project/pay", 0)
		count("/", "anna/project/pay", 1)
		r.rename("/anna/d", "/anna/e")
		count("/anna", "e/f", 2)
		r.rename("/anna", "/former")
		r.make("/anna/", "/anna/d/")
		count("/anna", "d/f", 0)
	}
}

func TestTheContentsOfADeletedDirectoryComeInPages(t *testing.T) {
	r := newBare(t, wire.Newest, nil)
	r.make("/d/", "/d/earlier", "/d/sub/", "/d/sub/deep", "/d/\xff")
	r.remove("/d/earlier", 0)
	r.pass(time.Hour)
	want := []string{"sub", "\x00ff"}
	for i := range 1100 {
		want = append(want, fmt.Sprint("f", i))
		r.make("/d/" + want[len(want)-1])
	}
	r.remove("/d", 0)
	var got []string
	pages := 0
	for q := (record.TrashQuery{Dir: "/", Name: "d", ID: r.history(record.TrashQuery{Dir: "/", Name: "d"}).Entries[0].ID, Contents: true}); pages == 0 || q.Before != 0; pages++ {
		page := r.history(q)
		for _, e := range page.Entries {
			got = append(got, e.Name)
			if !e.Dir && !strings.HasSuffix(e.Place, "/d/"+e.Name) {
				t.Fatalf("%+v", e)
			}
		}
		q.Before = page.Next
	}
	slices.Sort(got)
	slices.Sort(want)
	if pages != 2 || !slices.Equal(got, want) {
		t.Errorf("%d pages with %d of %d names", pages, len(got), len(want))
	}
}

func TestRetentionIsThatOfTheNearestSetting(t *testing.T) {
	r := newBare(t, wire.Newest, nil)
	r.make("/f", "/off/", "/off/d/", "/off/d/f", "/off/hour/", "/off/hour/f")
	for dir, seconds := range map[string]int64{"/off": -1, "/off/hour": 3600} {
		_, err := r.Do(t.Context(), &meta.SetRetention{Volume: r.Volume, Ino: r.ino(dir), Seconds: seconds})
		r.ok(err)
	}
	for at, want := range map[string]time.Duration{"/f": meta.DefaultRetention, "/off/d/f": 0, "/off/hour/f": time.Hour, "/none": 0} {
		if got, err := r.Retention(t.Context(), at); got != want || err != nil {
			t.Errorf("%s: %v, %v; want %v", at, got, err, want)
		}
	}
}

func TestAFolderThatIsMovedInLeavesItsDeletionsBehind(t *testing.T) {
	for _, level := range []wire.Level{wire.Third, wire.Newest} {
		r := newBare(t, level, nil)
		r.make("/anna/", "/anna/d/", "/anna/d/f", "/boss/", "/boss/project/", "/boss/project/pay", "/boss/project/plan")
		r.remove("/anna/d/f", 0)
		r.remove("/boss/project/pay", 0)
		r.rename("/anna/d", "/anna/e")
		r.rename("/boss/project", "/anna/project")
		listed := func(dir, want string) map[string]uint64 {
			t.Helper()
			_, err := r.Do(t.Context(), &meta.Reap{Volume: r.Volume})
			r.ok(err)
			list, err := r.Deletions(t.Context(), dir, "")
			r.ok(err)
			ids := map[string]uint64{}
			for _, d := range list {
				ids[d.Name] = d.ID
			}
			if got := strings.Join(slices.Sorted(maps.Keys(ids)), " "); got != want {
				t.Errorf("level %d, %s: %q, want %q", level, dir, got, want)
			}
			return ids
		}
		listed("/anna", "e/f")
		listed("/boss", "project/pay")
		pay := listed("/", "anna/e/f anna/project/pay")["anna/project/pay"]
		_, err := r.Undo(t.Context(), "/anna", pay, "")
		if !errors.Is(err, honeyant.NotExist) || !errors.Is(r.Purge(t.Context(), "/anna", pay), honeyant.NotExist) {
			t.Fatalf("level %d: its ID reaches it: %v", level, err)
		}

		r.remove("/anna/project", 0) // in the same run
		_, err = r.Undo(t.Context(), "/anna", listed("/anna", "e/f project")["project"], "")
		if err != nil || r.ino("/anna/project/plan") == 0 || r.ino("/anna/project/pay") != 0 {
			t.Errorf("level %d: the folder came back with %d names: %v", level, r.count(r.ino("/anna/project")), err)
		}
	}
}
