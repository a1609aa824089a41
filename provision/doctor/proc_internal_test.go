package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestDoctorSaysWhatProcShows(t *testing.T) {
	got := checkProc([]proc.Ability{{Name: "a", Works: true}, {Name: "b", Needs: "Linux 9", Loss: "c is lost"}, {Name: "d", Works: true}})
	want := []Finding{{"kernel", Good, "/proc shows a, d", ""}, {"kernel", Note, "/proc does not show b: c is lost", "it needs Linux 9"}}
	if !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	if all := Look(t.Context(), t.TempDir()); !slices.ContainsFunc(all, func(f Finding) bool { return strings.HasPrefix(f.Text, "/proc shows the mounts") }) {
		t.Errorf("nothing about /proc: %+v", all)
	}
}
