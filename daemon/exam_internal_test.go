package daemon

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

func TestExamReportsDisksLinksAndPast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		defer close(stuck)
		x := &exams{net: answeringAt{address: "n3:7268"}, resolve: fakeAgent{m: colonyOf("v", "v", "v")}.Resolve,
			metadata: &probe{write: func() (health.Disk, error) { return health.Disk{Full: true}, nil }},
			probes:   always([]*probe{{write: func() (health.Disk, error) { <-stuck; return health.Disk{}, nil }}}),
			trouble:  func() (string, string) { return "lost", "restore" }, unchecked: newAbsences().unchecked}
		got, err := askExam(t.Context(), calling{2: x.serve}, 2, examCall{Connect: []honeyant.NodeID{1, 3}, Padding: examPadding})
		if err != nil || !slices.Equal(got.Reached, []bool{false, true}) || got.Padding != examPadding {
			t.Fatalf("reached %v, %v", got.Reached, err)
		}
		if r := got.Report; len(r.Disks) != 2 || !r.Disks[0].Full || r.Disks[1].Waiting != probeWait || r.Past != "lost" || !r.Unchecked {
			t.Errorf("got %+v", r)
		}
	})
}
