package fence

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// ended is above the highest process ID of Linux.
const ended = 1 << 23

func (t *Table) changeBy(p *ancestry) Authors {
	return Authors{{process: p, number: t.changes.Add(1), free: true}}
}

func TestWhoAnswersForAnEndedCommand(t *testing.T) {
	living := start(t, nil)
	for name, c := range map[string]struct {
		parent ancestry
		want   uint32
	}{
		"its script":         {ancestry{id: living, group: "g", user: "u"}, living},
		"no login shell":     {ancestry{id: living, group: "other", user: "u"}, ended},
		"no server's master": {ancestry{id: living, group: "g", user: "root"}, ended},
		"not init":           {ancestry{id: living, init: true, group: "g", user: "u"}, ended},
		"not the daemon":     {ancestry{id: uint32(os.Getpid()), group: "g", user: "u"}, ended},
	} {
		c.parent.seen = proc.Now()
		if got := answerable(&ancestry{id: ended, parent: &c.parent, group: "g", user: "u"}, nil).id; got != c.want {
			t.Errorf("%s: process %d answers, want %d", name, got, c.want)
		}
	}
}

func TestInitIsFencedAlone(t *testing.T) {
	var table Table
	first := &ancestry{id: ended + 1, init: true}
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
	if _, unknown := all.Under(1); unknown || len(all) > maxAuthors {
		t.Errorf("%d authors, unknown: %v", len(all), unknown)
	}
}

// start runs a process until the test ends. prepare may be nil.
func start(t *testing.T, prepare func(*exec.Cmd)) uint32 {
	c := exec.Command("sleep", "600")
	c.SysProcAttr = new(syscall.SysProcAttr)
	if prepare != nil {
		prepare(c)
	}
	err := c.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill() // Wait would hang if that failed
		_ = c.Wait()         // it was killed
	})
	return uint32(c.Process.Pid)
}

func TestLoserAmongManyAuthorsIsFound(t *testing.T) {
	for _, free := range []bool{true, false} {
		var table Table
		crowd := func(all Authors) Authors {
			for n := range uint32(3 * maxAuthors) {
				one := table.changeBy(&ancestry{id: ended + 1 + n})
				one[0].free = free
				all = all.With(one)
			}
			return all
		}
		loser := &ancestry{id: ended}
		before, lost := crowd(nil), table.changeBy(loser)
		own := table.changeBy(loser)
		own[0].free = free
		with := crowd(own)
		table.LoseNames([]Authors{lost})
		if table.NameLost(before) || !table.NameLost(with) || table.NameLost(crowd(nil)) {
			t.Errorf("free %v: exactly the crowd with the loser must be fenced", free)
		}
	}
}

func TestNoAuthorIsLookedUpWithoutNeed(t *testing.T) {
	var table Table
	own := uint32(os.Getpid())
	if by := table.AuthorOf(own, false); by != nil || table.families.stored.Load() != 0 {
		t.Errorf("authors %v", by)
	}
}
