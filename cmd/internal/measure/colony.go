// This file asks the daemon to measure the other nodes and their links. Finished runs are shown
// even if a later one fails.

package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/capacity/netbench"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
)

// Colony chooses nodes and pairs of the colony.
type Colony struct {
	AllPairs, AllNodes bool
	To                 []string
}

// Wanted reports whether more than this machine is to be measured.
func (c *Colony) Wanted() bool { return c.AllPairs || c.AllNodes || len(c.To) > 0 }

func (c *Colony) validate(groups []string) error {
	if len(c.To) > 0 && (c.AllPairs || c.AllNodes) {
		return command.Usagef("--to cannot be combined with --all-pairs or --all-nodes")
	}
	for _, g := range groups {
		switch {
		case g == "burst":
			return command.Usagef("burst is measured on one machine at a time: honeyant bench burst")
		case c.AllNodes && !c.AllPairs && g == "ssh":
			return command.Usagef("ssh is measured between nodes: honeyant bench ssh --all-pairs")
		case !c.AllNodes && !slices.Contains(pairGroups(), g):
			return command.Usagef("only %s are measured between nodes, not %s", strings.Join(pairGroups(), " and "), g)
		}
	}
	return nil
}

// pairGroups are what is measured between nodes.
func pairGroups() []string { return []string{"net", "ssh"} }

// requests are what the daemon is asked, one after the other.
func (b *Bench) requests() (list []daemon.BenchRequest) {
	c := b.Colony
	work := netbench.Work{Groups: b.Options.Groups, Profile: b.Options.Profile, Gentle: b.Options.Gentle, Size: b.Options.SizeBytes}
	keep := !b.NoHistory && b.History == ""
	alone, between := work, work
	alone.Groups = slices.DeleteFunc(slices.Clone(work.Groups), func(g string) bool { return c.AllPairs && g == "ssh" })
	between.Groups = slices.DeleteFunc(slices.Clone(work.Groups), func(g string) bool { return !slices.Contains(pairGroups(), g) })
	if len(work.Groups) == 0 {
		between.Groups = pairGroups()
	}
	if c.AllNodes && (len(alone.Groups) > 0 || len(work.Groups) == 0) {
		list = append(list, daemon.BenchRequest{AllNodes: true, Work: alone, Keep: keep})
	}
	if (c.AllPairs || len(c.To) > 0) && len(between.Groups) > 0 {
		list = append(list, daemon.BenchRequest{AllPairs: c.AllPairs, To: c.To, Work: between, Keep: keep})
	}
	return list
}

// startColony lets the daemon measure nodes or pairs.
func (b *Bench) startColony(ctx context.Context) error {
	if err := b.Colony.validate(b.Options.Groups); err != nil {
		return err
	}
	if b.DryRun {
		return b.printColonyPlan(ctx)
	}
	c := colonyRuns{show: newProgress(b.Console.JSON)}
	var err error
	for _, req := range b.requests() {
		if err = b.Console.Client().Stream(ctx, "/bench", req, c.line); err != nil {
			break
		}
	}
	c.show.end()
	return b.finishColony(ctx, &c, err)
}

// colonyRuns is what the daemon told.
type colonyRuns struct {
	show    *progress
	runs    []*bench.Run
	skipped []bench.Skip
	failed  error
	kept    *daemon.Kept
}

func (c *colonyRuns) line(text []byte) error {
	var l daemon.BenchLine
	if err := json.Unmarshal(text, &l); err != nil {
		return honeyant.E("bench", honeyant.Corrupt, "", err)
	}
	switch {
	case l.Step != nil:
		c.show.step(l.Step)
	case l.Run != nil:
		c.runs = append(c.runs, l.Run)
	case l.Skip != nil:
		c.skipped = append(c.skipped, *l.Skip)
	case l.Kept != nil:
		if c.kept == nil || c.kept.Error == "" { // a fault of the first part stays
			c.kept = l.Kept
		}
	case l.Error != "":
		c.failed = &api.Remote{Kind: l.Kind, Text: l.Error}
	}
	return nil
}

// finishColony prints what was measured and chooses the exit code; fault is that of the socket.
func (b *Bench) finishColony(ctx context.Context, c *colonyRuns, fault error) error {
	if fault != nil && len(c.runs) == 0 {
		return fault
	}
	for _, k := range c.skipped {
		name := k.Name
		if k.Peer != nil {
			name = k.Peer.From + " → " + k.Peer.To
		}
		fmt.Fprintf(os.Stderr, "honeyant: not measured: %s: %s\n", name, k.Reason)
	}
	if c.failed != nil && len(c.runs) == 0 {
		if errors.Is(c.failed, honeyant.NotExist) { // a name that no node has
			return command.Usage(c.failed)
		}
		return c.failed
	}
	if len(c.runs) == 0 {
		return &honeyant.Error{Kind: honeyant.Unavailable, Err: fmt.Errorf("nothing could be measured")}
	}
	var kept error
	switch {
	case c.kept != nil && c.kept.Error != "":
		kept = errors.New(c.kept.Error)
	case c.kept != nil:
		b.tellKept(c.kept)
	case b.History != "" && !b.NoHistory:
		for _, run := range c.runs {
			if len(run.Results) > 0 {
				kept = errors.Join(kept, history.Append(context.WithoutCancel(ctx), b.History, run))
			}
		}
	}
	if err := b.show(c.runs, kept); err != nil {
		return err
	}
	if fault != nil || c.failed != nil || len(b.Colony.To) > 0 && len(c.skipped) > 0 {
		return command.Silent(command.Unreachable)
	}
	return nil
}

// printColonyPlan estimates what measuring the colony will send.
func (b *Bench) printColonyPlan(ctx context.Context) error {
	var st api.Status
	if err := api.StatusMethod.Query(ctx, b.Console.Client().Call, &st); err != nil {
		return err
	}
	if b.Colony.AllNodes {
		plan, err := bench.MakePlan(ctx, b.Options)
		if err != nil {
			return asRefusal(err)
		}
		fmt.Fprintf(os.Stderr, "On each of %d nodes, one after the other; estimated for this one:\n", len(st.Nodes))
		return b.printPlan(plan)
	}
	pairs := len(st.Nodes) * (len(st.Nodes) - 1)
	if len(b.Colony.To) > 0 {
		pairs = len(b.Colony.To)
	}
	groups := b.Options.Groups
	if len(groups) == 0 {
		groups = pairGroups()
	}
	use := netbench.Estimate(groups, b.Options.Profile == bench.Full, b.Options.Gentle)
	use.NetBytes *= int64(pairs)
	use.Lasts *= time.Duration(pairs)
	plan := &bench.Plan{Groups: groups, Profile: b.Options.Profile, Uses: []bench.Use{}, Total: use}
	plan.Total.Group = fmt.Sprintf("%d pairs", pairs)
	return b.printPlan(plan)
}
