// This file lists earlier runs with their IDs, and marks those that were disturbed or stopped.

package measure

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/costs"
)

// HistoryRow is one run as `honeyant bench history --json` prints it.
type HistoryRow struct {
	ID       string    `json:"id"`
	Began    time.Time `json:"began"`
	Machine  string    `json:"machine"`
	Node     string    `json:"node,omitempty"`
	Plan     string    `json:"plan,omitempty"`
	OS       string    `json:"os"`
	Profile  string    `json:"profile"`
	Groups   []string  `json:"groups"`
	Results  int       `json:"results"`
	LeftOut  int       `json:"left_out"`
	Tainted  bool      `json:"tainted"`
	Stopped  bool      `json:"stopped"`
	Duration float64   `json:"duration_seconds"`
}

// ListHistory prints the runs in dir, or in this machine's history. machine may be "" for all.
func ListHistory(c console.Console, dir, machine string) error {
	runs, from, err := costs.LoadHistory(c, dir)
	if err != nil {
		return err
	}
	rows := []HistoryRow{}
	for _, r := range runs {
		if machine == "" || r.Host.Name == machine || r.Host.Node == machine {
			rows = append(rows, historyRowOf(r))
		}
	}
	if c.JSON {
		return command.PrintJSON(os.Stdout, rows)
	}
	if len(rows) == 0 {
		fmt.Printf("No runs in %s yet. Run: honeyant bench\n", from)
		return nil
	}
	showHistory(rows)
	return nil
}

func showHistory(rows []HistoryRow) {
	var cells [][]string
	for _, r := range rows {
		var marks []string
		if r.Tainted {
			marks = append(marks, "not idle")
		}
		if r.Stopped {
			marks = append(marks, "stopped")
		}
		cells = append(cells, []string{r.ID, r.Machine, r.Node, r.Plan, r.Profile, strings.Join(r.Groups, " "), strconv.Itoa(r.Results), strings.Join(marks, ", ")})
	}
	command.PrintWideTable(os.Stdout, []string{"run", "machine", "node", "plan", "profile", "groups", "figures", ""}, cells, "figures", "profile", "plan", "node")
}

func historyRowOf(r *bench.Run) HistoryRow {
	groups := r.Groups
	if groups == nil {
		groups = []string{}
	}
	return HistoryRow{ID: r.ID, Began: r.Began, Machine: r.Host.Name, Node: r.Host.Node, Plan: r.Host.Plan, OS: r.Host.OSID, Profile: r.Profile, Groups: groups,
		Results: len(r.Results), LeftOut: len(r.Skipped), Tainted: r.Tainted, Stopped: r.Stopped != "", Duration: r.Ended.Sub(r.Began).Seconds()}
}
