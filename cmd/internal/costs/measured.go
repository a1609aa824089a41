// This file loads the history of measurements for plans, prices and reports. It tells the person of
// skipped lines and of sample figures.

package costs

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

// LoadHistory reads the history named, or this machine's. Damaged lines are told on stderr and
// skipped.
func LoadHistory(c console.Console, named string) (runs []*bench.Run, dir string, err error) {
	dir = HistoryDir(c, named)
	if named != "" {
		if _, err := os.Stat(named); err != nil {
			return nil, dir, command.Usagef("no history there: %s", err)
		}
	}
	runs, damage, err := history.Load(dir)
	for _, d := range damage {
		fmt.Fprintf(os.Stderr, "honeyant: %s line %d is skipped: %s\n", d.File, d.Line, d.Text)
	}
	return runs, dir, err
}

// LoadOrSample returns the same, with the sample figures of 2020 in place of an empty history.
func LoadOrSample(c console.Console, named string, sample bool) (runs []*bench.Run, from string, err error) {
	if !sample {
		if runs, from, err = LoadHistory(c, named); err != nil || len(runs) > 0 {
			return history.Apart(runs), from, err
		}
		fmt.Fprintf(os.Stderr, "honeyant: nothing is measured yet in %s (honeyant bench does it): the sample figures of 2020 are shown\n", from)
	}
	return history.Sample(), "the sample figures of 2020", nil
}

// AsInColony is withColonyNames for this machine's colony. Without one the runs stay as they are.
func AsInColony(ctx context.Context, c console.Console, runs []*bench.Run, table *advice.Table) []*bench.Run {
	ctx, cancel := context.WithTimeout(ctx, colonyDeadline)
	defer cancel()
	var s api.Status
	if api.StatusMethod.Query(ctx, c.Client().Call, &s) != nil {
		return runs
	}
	var set setPrices
	if table != nil {
		_ = setPricesMethod.Query(ctx, c.Client().Call, &set) // without it, the runs name their plans
	}
	return withColonyNames(runs, s.Nodes, set.Plans, table)
}

// withColonyNames returns runs under the names and plans that the colony has for their machines. A
// price that was set without a plan is added to table.
func withColonyNames(runs []*bench.Run, nodes []api.NodeStatus, plans map[string]machinePrice, table *advice.Table) []*bench.Run {
	runs = slices.Clone(runs)
	for _, n := range nodes {
		plan, priced := plans[n.ID]
		if priced && plan.Name == "" {
			own := advice.Offer{Provider: "own", Plan: n.ID, Kind: api.KindVM, Monthly: plan.Monthly, Source: "honeyant price set"}
			table.Offers, plan.Name = append(table.Offers, own), own.Name()
		}
		for i, r := range runs {
			if r.Host.Node == n.ID {
				named := *r
				named.Host.Name, named.Host.Plan = cmp.Or(n.Name, r.Host.Name), cmp.Or(plan.Name, r.Host.Plan)
				runs[i] = &named
			}
		}
	}
	return history.Apart(runs)
}

// HistoryDir returns the directory named, else the node's, else one of the user's own.
func HistoryDir(c console.Console, named string) string {
	if named != "" {
		return named
	}
	if info, err := os.Stat(c.Dir); err == nil && info.IsDir() && syscall.Access(c.Dir, 2) == nil {
		return filepath.Join(c.Dir, "bench")
	}
	state := os.Getenv("XDG_STATE_HOME")
	if home, err := os.UserHomeDir(); state == "" && err == nil {
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "honeyant", "bench")
}

// setPrices is the part of alerts.Report that `honeyant price set` fills.
type setPrices struct {
	Plans map[string]machinePrice `json:"machine_plans"`
}

type machinePrice struct {
	Name    string       `json:"plan"`
	Monthly advice.Money `json:"monthly"`
}
