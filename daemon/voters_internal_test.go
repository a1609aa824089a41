package daemon

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

func TestUnfitVotersAreReplacedOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := health.Verdict{Fault: health.DiskFull}
		found := map[honeyant.NodeID]health.Verdict{2: full, 3: full, 6: full}
		a := &voterController{self: 1, outAfter: time.Hour, fitness: func(context.Context, bool) map[honeyant.NodeID]health.Verdict { return found }}
		m := colonyOf("v", "v", "v", "", "", "")
		want := func(when, states string) {
			t.Helper()
			var got []string
			for _, one := range a.preferFit(t.Context(), m.Nodes) {
				got = append(got, one.State.String())
			}
			if strings.Join(got, " ") != states {
				t.Errorf("%s: %v, want %s", when, got, states)
			}
		}
		want("at first", "up up up up up down")
		time.Sleep(a.outAfter)
		want("after out_after", "up out up up up down")
		found[5] = full
		want("with too few fit machines", "up up up up down down")
	})
}

func TestMachinesWithStoresVoteIfTheyAreEnough(t *testing.T) {
	if got := candidates(colonyOf("vs", "s", "", "s")); len(got) != 3 || got[2].ID != 4 {
		t.Errorf("three with stores: %v", got)
	}
	if got := candidates(colonyOf("vs", "s", "", "")); len(got) != 4 {
		t.Errorf("two with stores: %v", got)
	}
}

func TestLaptopsAreNoCandidates(t *testing.T) {
	for _, c := range []struct {
		first, second string // the first is in the zone of laptops
		want          int
	}{{"", "vs", 1}, {"l", "vs", 1}, {"v", "vs", 1}, {"v", "ls", 2}, {"s", "vs", 2}} {
		m := colonyOf(c.first, c.second)
		m.Nodes[0].Zone = "Laptop"
		if got := candidates(m); len(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

// largeQuorum has 50 GB of metadata.
type largeQuorum struct{ voterQuorum }

func (largeQuorum) SnapshotBytes() int64 { return 50e9 }

func TestOnlyMachinesWithRoomForTheMetadataGetThem(t *testing.T) {
	reported := func(free int64) health.Verdict {
		return health.Judge(health.Facts{Stores: true, Heard: true, Examined: true, Links: []health.Link{{From: 1}},
			Report: health.Report{Disks: []health.Disk{{Metadata: true, Free: free}, {}}}})
	}
	found := map[honeyant.NodeID]health.Verdict{2: reported(5e9), 3: reported(55e9), 4: reported(70e9), 5: reported(0)}
	a := &voterController{self: 1, log: discard, quorum: largeQuorum{}, fitness: func(context.Context, bool) map[honeyant.NodeID]health.Verdict { return found }}
	var got []string
	for _, one := range a.preferFit(t.Context(), colonyOf("v", "v", "", "", "").Nodes) {
		got = append(got, one.State.String())
	}
	if strings.Join(got, " ") != "up up down up up" {
		t.Errorf("two voters, one machine too small, one large enough and an older program: %v", got)
	}
}

func TestWhenAMachineThatOnlyMountsIsACandidate(t *testing.T) {
	out := func(n *honeyant.Node) { n.State = honeyant.NodeOut }
	far := func(n *honeyant.Node) { n.Far = true }
	removed := func(n *honeyant.Node) { n.State = honeyant.NodeRemoved }
	for _, c := range []struct {
		name, three string // the first three machines
		first       func(*honeyant.Node)
		zone        string // of the fourth
		want        bool
	}{
		{"one of three stores is out", "vs vs vs", out, "", false},
		{"and has lost its vote", "s vs ls", out, "", false},
		{"one is far", "s vs ls", far, "", false},
		{"one is far, and it was chosen", "s vs ls", far, "Witness", true},
		{"one is out, and it was chosen", "vs vs vs", out, "witness", true},
		{"one is removed", "s vs ls", removed, "", true},
		{"a store beside a witness is out", "vs vs v", out, "", false},
		{"the witness is out", "v vs vs", out, "", true},
	} {
		m := colonyOf(append(strings.Fields(c.three), "")...)
		c.first(&m.Nodes[0])
		m.Nodes[3].Zone = c.zone
		if got := slices.Contains(candidates(m), m.Nodes[3]); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
		m.Nodes[3].Client = true
		if slices.Contains(candidates(m), m.Nodes[3]) {
			t.Errorf("%s: a client is a candidate", c.name)
		}
	}
}
