package health_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

type change = func(*health.Facts)

// voter returns a fit one with a store, after the changes.
func voter(id honeyant.NodeID, changes ...change) health.Facts {
	f := health.Facts{Node: honeyant.Node{ID: id, Address: "10.0.0.1:7268", State: honeyant.NodeUp, Role: honeyant.RoleVoter},
		Stores: true, Heard: true, Examined: true,
		Report: health.Report{Disks: []health.Disk{{Path: "/meta", Metadata: true}, {Path: "/store"}}}}
	for _, c := range changes {
		c(&f)
	}
	return f
}

func hangs(disk int, d time.Duration) change {
	return func(f *health.Facts) { f.Report.Disks[disk].Waiting = d }
}

func misses(count int, d time.Duration) change {
	return func(f *health.Facts) {
		f.Links = append(f.Links, health.Link{From: honeyant.NodeID(len(f.Links) + 8), Misses: health.Misses{Count: count, For: d}})
	}
}

func role(r honeyant.Role) change { return func(f *health.Facts) { f.Node.Role = r } }

func silent(f *health.Facts)    { f.Silent = 5 * time.Second }
func full(f *health.Facts)      { f.Report.Disks[0].Full, f.Report.Disks[0].Tight = true, true }
func tight(f *health.Facts)     { f.Report.Disks[0].Tight = true }
func slow(f *health.Facts)      { f.Report.Disks[0].Slowest = 3 * time.Second }
func readOnly(f *health.Facts)  { f.Report.Disks[0].Error = "read-only file system" }
func behind(f *health.Facts)    { f.Behind = time.Minute }
func stale(f *health.Facts)     { f.Age = time.Minute }
func earlier(f *health.Facts)   { f.Age = 6 * time.Second }
func noStores(f *health.Facts)  { f.Stores = false }
func lostStore(f *health.Facts) { f.Missing = []honeyant.StoreID{7} }
func past(f *health.Facts)      { f.Report.Past = "It went back in time." }

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name    string
		changes []change
		word    string
		fault   health.Fault
		says    string
	}{
		{"all is well", nil, "fit", "", ""},
		{"silent", []change{silent, full}, "unfit", health.Silent, "heartbeats"},
		{"down before this leader", []change{func(f *health.Facts) { f.Heard, f.Examined, f.Node.State = false, false, honeyant.NodeDown }}, "unfit", health.Silent, ""},
		{"one long miss", []change{misses(1, time.Minute)}, "doubt", "", "missed"},
		{"quick misses", []change{misses(3, time.Second)}, "doubt", "", "missed"},
		{"one of two gets through", []change{misses(0, 0), misses(5, time.Minute)}, "unfit", health.Cut, "n9 cannot connect"},
		{"closed port", []change{misses(2, 4*time.Second)}, "unfit", health.Unreachable, "10.0.0.1:7268"},
		{"hidden, and only mounts", []change{misses(9, time.Minute), noStores, role(honeyant.RoleNone), stale}, "fit", "", ""},
		{"slow disk", []change{hangs(0, 3*time.Second), slow}, "fit", "", ""},
		{"hung metadata", []change{hangs(0, 4*time.Second), behind}, "unfit", health.DiskHung, "/meta for 4s"},
		{"hung store", []change{hangs(1, time.Minute)}, "unfit", health.DiskHung, "/store for 1m"},
		{"read-only", []change{readOnly}, "unfit", health.DiskFailed, "read-only file system"},
		{"full", []change{full}, "unfit", health.DiskFull, "/meta"},
		{"nearly full", []change{tight}, "fit", "", ""},
		{"full, and keeps no metadata", []change{full, role(honeyant.RoleNone)}, "fit", "", ""},
		{"past", []change{past, behind}, "unfit", health.Past, "back in time"},
		{"voter behind", []change{behind}, "unfit", health.Behind, "1m"},
		{"learner behind", []change{behind, role(honeyant.RoleLearner)}, "fit", "", ""},
		{"lost store", []change{lostStore}, "unfit", health.StoreMissing, "honeyant store rm s7"},
		{"lost store, and no fresh report", []change{lostStore, stale}, "unfit", health.StoreMissing, "check"},
		{"new leader", []change{func(f *health.Facts) { f.Heard = false }}, "doubt", "", "new leader"},
		{"never examined", []change{func(f *health.Facts) { f.Examined = false }}, "doubt", "", "check"},
		{"no fresh report", []change{stale}, "doubt", "", "check"},
		{"an old fault stands", []change{stale, full}, "unfit", health.DiskFull, ""},
		{"no recent write", []change{func(f *health.Facts) { f.Report.Disks[1].Age = time.Minute }}, "doubt", "", "test write"},
		{"stores not listed", []change{func(f *health.Facts) { f.Pending = true }}, "doubt", "", "stores"},
		{"stores not compared", []change{func(f *health.Facts) { f.Report.Unchecked = true }}, "doubt", "", "just started"},
	} {
		v := health.Judge(voter(1, c.changes...))
		if v.Word() != c.word || v.Fault != c.fault || !strings.Contains(v.Cause+v.Do+v.Doubt, c.says) {
			t.Errorf("%s: %s, %+v", c.name, v.Word(), v)
		}
		if useless := c.fault == health.Unreachable || c.fault == health.DiskHung; useless != (v.Useless > 0) ||
			v.Stalled != (c.name == "hung metadata") {
			t.Errorf("%s: %+v", c.name, v)
		}
	}
}

func TestSuccessor(t *testing.T) {
	hung, closed := hangs(0, 5*time.Second), misses(2, 5*time.Second)
	for _, c := range []struct {
		name   string
		leader change
		others [][]change // of nodes 2, 3, ...
		want   honeyant.NodeID
	}{
		{"alone", hung, nil, 0},
		{"only a mirror", hung, [][]change{{role(honeyant.RoleLearner)}}, 0},
		{"hung", hung, [][]change{{}, {}}, 2},
		{"hung, and no majority without it", hung, [][]change{{}, {stale}}, 0},
		{"hung among slow ones", hung, [][]change{{slow}, {hangs(1, time.Second)}}, 0},
		{"hung, and the others answered before", hung, [][]change{{earlier}, {earlier}}, 0},
		{"hung for long among slow ones", hangs(0, time.Minute), [][]change{{slow}, {slow}}, 2},
		{"hung, and a full one can vote", hung, [][]change{{full}, {}}, 3},
		{"hung among full ones", hung, [][]change{{full}, {full}}, 2},
		{"closed, so no heartbeats come", closed, [][]change{{silent}, {silent}}, 2},
		{"closed like the others", closed, [][]change{{closed}, {closed}}, 0},
		{"full, and votes for the only successor", full, [][]change{{stale}, {}}, 3},
		{"full, and the others answered before", full, [][]change{{earlier}, {earlier}}, 0},
		{"full, and the others answered since", func(f *health.Facts) { full(f); f.FullFor = time.Minute }, [][]change{{earlier}, {earlier}}, 2},
		{"all are full", full, [][]change{{full}, {full}}, 0},
		{"the others are nearly full", full, [][]change{{tight}, {tight}}, 0},
		{"five voters", readOnly, [][]change{{past}, {lostStore}, {tight}, {tight}}, 3},
		{"five voters, two of them unfit", readOnly, [][]change{{past}, {behind}, {}, {}}, 0},
		{"a fit leader stops", slow, [][]change{{hung}, {}}, 3},
	} {
		var others []health.Facts
		for i, changes := range c.others {
			others = append(others, voter(honeyant.NodeID(i+2), changes...))
		}
		if got := health.Successor(voter(1, c.leader), others); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
