package lifetime

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	// deadline bounds each wait. It measures nothing.
	deadline = 10 * time.Minute
	// lookPace is slow, because each look starts programs.
	lookPace = 2 * time.Second
	// rowPace leaves the processors to the colony.
	rowPace = 500 * time.Millisecond
	// rowsPerCheck is how many new rows show that the database works.
	rowsPerCheck = 3
)

// life is the state of the scenario.
type life struct {
	t        *testing.T
	in       Installation
	machines []int // the members, the oldest first
	rows     *Ledger
}

// until repeats look until it returns nil.
func (l *life) until(what string, look func() error) {
	l.t.Helper()
	began := time.Now()
	for {
		err := look()
		if err == nil {
			l.t.Logf("%s: %.0f s", what, time.Since(began).Seconds())
			return
		}
		if time.Since(began) > deadline {
			l.t.Fatalf("waited %s in vain for %s: %v", deadline, what, err)
		}
		<-time.After(lookPace)
	}
}

// honeyant runs a command that must succeed, for the oldest member.
func (l *life) honeyant(stdin string, args ...string) string {
	l.t.Helper()
	out, err := l.in.Honeyant(l.machines[0], stdin, args...)
	if err != nil {
		l.t.Fatalf("honeyant %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// ask decodes a command's answer, whatever its exit code: that of `status` tells the health.
func (l *life) ask(machine int, answer any, args ...string) error {
	out, err := l.in.Honeyant(machine, "", append(args, "--json")...)
	if json.Unmarshal([]byte(out), answer) != nil {
		return fmt.Errorf("honeyant %s has printed %q: %v", strings.Join(args, " "), out, err)
	}
	return nil
}

// awaitStatus returns the first status of a machine in which fault finds nothing.
func (l *life) awaitStatus(machine int, what string, fault func(*api.Status) error) (s api.Status) {
	l.t.Helper()
	l.until(what, func() error {
		s = api.Status{}
		err := l.ask(machine, &s, "status")
		if err != nil {
			return err
		}
		err = fault(&s)
		if err != nil {
			return fmt.Errorf("%w; status says: %s %q", err, s.Headline, s.Summary)
		}
		return nil
	})
	return s
}

func members(s *api.Status) []api.NodeStatus {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(n api.NodeStatus) bool { return n.State == "removed" })
}

// awaitSpare waits until the machines are one colony that can lose any of them.
func (l *life) awaitSpare() api.Status {
	l.t.Helper()
	return l.awaitStatus(l.machines[0], "a machine to spare", func(s *api.Status) error {
		all := members(s)
		if len(all) != len(l.machines) {
			return fmt.Errorf("there are %d members, not %d", len(all), len(l.machines))
		}
		return localcluster.HasSpare(s, len(all))
	})
}

// insert pads the row, so that the database soon outgrows what the metadata holds of a file.
func (l *life) insert(row int) error {
	_, err := l.in.SQL(fmt.Sprintf("insert into life values (%d, '%s')", row, strings.Repeat("x", 2000)))
	return err
}

// query repeats a statement until it succeeds.
func (l *life) query(statement string) (out string) {
	l.t.Helper()
	l.until(statement, func() (err error) {
		out, err = l.in.SQL(statement)
		return err
	})
	return out
}

// checkRows waits for new rows, and then looks for every row that was ever acknowledged.
func (l *life) checkRows() {
	l.t.Helper()
	before := l.rows.Rows()
	var rows []int
	l.until("new rows", func() error {
		rows = l.rows.Rows()
		if len(rows) < len(before)+rowsPerCheck {
			return fmt.Errorf("the last failure was: %v", l.rows.lastFailure())
		}
		return nil
	})
	Compare(l.t, "the database", rows, l.query("select n from life"))
}

// check ends a step.
func (l *life) check() {
	l.t.Helper()
	l.awaitSpare()
	l.checkRows()
}

// grow adds machines until there are so many.
func (l *life) grow(count int) {
	for m := 0; len(l.machines) < count; m++ {
		if !slices.Contains(l.machines, m) {
			l.in.Add(m)
			l.machines = append(l.machines, m)
		}
	}
}
