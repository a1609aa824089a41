package trash_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/trash"
)

// What a restore takes for a program's work begins no run. It is named all the same.
func TestARestoreNamesWhatWentBeforeItsFirstFile(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("notes"))
		for _, name := range []string{"travel", "travel-journal", "other"} {
			r.add("notes/"+name, name, true)
		}
		r.add("notes/old.lock", "", true)
		r.remove("notes/old.lock")
		time.Sleep(time.Hour)
		r.remove("notes/travel-journal")
		time.Sleep(5 * time.Second)
		r.remove("notes/other")

		got, err := r.Restore(t.Context(), trash.Wanted{Path: "notes"})
		r.ok(err)
		r.lists("notes", "other", "travel")
		left := got.Report.LeftOut
		if len(left) != 1 || left[0].Path != "/notes/travel-journal" || !strings.Contains(left[0].Why, "by its own path") || got.Missing > 0 {
			t.Errorf("%+v: %+v", got, got.Report)
		}
		r.restore(trash.Wanted{Path: "notes/travel-journal"})
		r.holds("notes/travel-journal@trash", "travel-journal")
	})
}
