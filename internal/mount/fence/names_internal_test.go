package fence

import (
	"os"
	"testing"
)

// ended is above the highest process ID of Linux.
const ended = 1 << 23

func (t *Table) changeBy(p *ancestry) Authors {
	return Authors{{process: p, number: t.changes.Add(1), free: true}}
}

func TestWhoAnswersForAnEndedCommand(t *testing.T) {
	living := uint32(os.Getppid())
	for name, c := range map[string]struct {
		parent ancestry
		want   uint32
	}{
		"its script":         {ancestry{id: living, group: "g", user: "u"}, living},
		"no login shell":     {ancestry{id: living, group: "other", user: "u"}, ended},
		"no server's master": {ancestry{id: living, group: "g", user: "root"}, ended},
		"not init":           {ancestry{id: initProcess, group: "g", user: "u"}, ended},
		"not the daemon":     {ancestry{id: uint32(os.Getpid()), group: "g", user: "u"}, ended},
	} {
		if c.want == initProcess { // the test's parent
			continue
		}
		if got := answerable(&ancestry{id: ended, parent: &c.parent, group: "g", user: "u"}, nil).id; got != c.want {
			t.Errorf("%s: process %d answers, want %d", name, got, c.want)
		}
	}
}

func TestInitIsFencedAlone(t *testing.T) {
	var table Table
	first := &ancestry{id: initProcess}
	lost := table.changeBy(first)
	own, child := table.changeBy(first), table.changeBy(&ancestry{id: ended, parent: first})
	table.LoseNames([]Authors{lost})
	if !table.NameLost(own) || table.NameLost(child) {
		t.Errorf("fenced: init %v, its child %v", table.NameLost(own), table.NameLost(child))
	}
}

// A process that gets the ID of an ended loser is not fenced.
func TestEndedLoserBarsNoLaterChange(t *testing.T) {
	var table Table
	p := &ancestry{id: ended}
	before, lost, after := table.changeBy(p), table.changeBy(p), table.changeBy(p)
	table.LoseNames([]Authors{lost})
	if table.NameLost(before) || !table.NameLost(before.With(after)) || table.NameLost(table.changeBy(p)) {
		t.Error("exactly the changes between the lost one and the end must be fenced")
	}
}

// Many programs that write to one file without any lock do not count as holders of all locks.
func TestManyAuthorsWithoutLocksStayFree(t *testing.T) {
	var table Table
	var all Authors
	for n := range uint32(2 * maxAuthors) {
		all = all.With(table.changeBy(&ancestry{id: ended + n}))
	}
	if all.Locking() || len(all) > maxAuthors {
		t.Errorf("%d authors, locking: %v", len(all), all.Locking())
	}
}
