// Package measure does the work of `honeyant bench`. It runs the measurements of package bench
// here or through the daemon, keeps them in the history, and prints, compares and reports them.
//
// Invariant: what was measured is kept, even if the run is interrupted.
package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/costs"
	"github.com/honeyant/honeyant/daemon"
)

// Bench is one run of `honeyant bench`.
type Bench struct {
	Console   console.Console
	Options   bench.Options
	Colony    Colony
	DryRun    bool
	Tariff    bench.Tariff // for DryRun
	History   string       // "": this machine's
	NoHistory bool
	Again     int // the number of runs, which Within spreads
	Within    time.Duration
}

// Run measures and prints.
func (b *Bench) Run(ctx context.Context) error {
	// The session that started a long run may end; what was measured is kept, and nothing is left.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	if b.Colony.Wanted() {
		return b.startColony(ctx)
	}
	show := newProgress(b.Console.JSON)
	b.Options.Progress = show.event
	plan, err := bench.MakePlan(ctx, b.Options)
	if err != nil {
		return asRefusal(err)
	}
	if b.DryRun {
		return b.printPlan(plan)
	}
	return b.repeat(ctx, plan, pauses(b.Again, b.Within, rand.Float64), func(p *bench.Plan) error {
		b.announce(p)
		run, err := bench.Execute(ctx, p)
		show.end()
		if err != nil {
			return err
		}
		return b.finish(ctx, []*bench.Run{run})
	})
}

// repeat measures after each of the waits, first by plan and then by plans made anew: programs
// and the room on the disk may be others by then.
func (b *Bench) repeat(ctx context.Context, plan *bench.Plan, waits []time.Duration, measure func(*bench.Plan) error) error {
	for i, wait := range waits {
		if err := b.waitFor(ctx, wait); err != nil {
			return err
		}
		if i > 0 {
			var err error
			if plan, err = bench.MakePlan(ctx, b.Options); err != nil {
				return asRefusal(err)
			}
		}
		if err := measure(plan); err != nil {
			return err
		}
	}
	return nil
}

// pauses are what to wait before each of n measurements within a time: nothing before the
// first, the others at moments drawn at random, because the neighbours of a machine differ by the
// hour.
func pauses(n int, within time.Duration, random func() float64) []time.Duration {
	moments := make([]time.Duration, max(n, 1))
	for i := range moments[1:] {
		moments[i+1] = time.Duration(random() * float64(within))
	}
	slices.Sort(moments)
	for i := len(moments) - 1; i > 0; i-- {
		moments[i] -= moments[i-1]
	}
	return moments
}

// waitFor says until when it waits. Nothing of the run before is lost if it is stopped meanwhile.
func (b *Bench) waitFor(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	fmt.Fprintf(os.Stderr, "measuring again at %s\n", time.Now().Add(d).Format("2006-01-02 15:04"))
	return bench.Pause(ctx, d)
}

// asRefusal gives errors of the preflight their exit code: nothing was measured.
func asRefusal(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, honeyant.Unavailable) {
		return err
	}
	return command.Usage(err)
}

// historyDir returns where results are kept.
func (b *Bench) historyDir() string { return costs.HistoryDir(b.Console, b.History) }

// finish keeps the runs and prints them.
func (b *Bench) finish(ctx context.Context, runs []*bench.Run) error {
	var kept error
	if !b.NoHistory {
		for _, run := range runs {
			if len(run.Results) > 0 {
				kept = errors.Join(kept, b.keep(context.WithoutCancel(ctx), run))
			}
		}
	}
	return b.show(runs, kept)
}

// keepWait bounds how long the daemon may take to hand a run to the other nodes.
const keepWait = 2 * time.Minute

// keep adds a run to the history: through the daemon on a machine of a colony, so that every
// node has it; into the directory where none runs, or another was named.
func (b *Bench) keep(ctx context.Context, run *bench.Run) error {
	dir := b.historyDir()
	if b.History != "" || dir != filepath.Join(b.Console.Dir, "bench") {
		return history.Append(ctx, dir, run)
	}
	ctx, cancel := context.WithTimeout(ctx, keepWait)
	defer cancel()
	var kept *daemon.Kept
	err := b.Console.Client().Stream(ctx, "/bench/keep", run, func(line []byte) error {
		var l daemon.BenchLine
		err := json.Unmarshal(line, &l)
		kept = l.Kept
		return err
	})
	if err != nil || kept == nil || kept.Error != "" {
		return history.Append(ctx, dir, run) // the nodes fetch it when the daemon is back
	}
	b.tellKept(kept)
	return nil
}

// tellKept says on which nodes the history has the runs now.
func (b *Bench) tellKept(k *daemon.Kept) {
	if b.Console.JSON || k == nil {
		return
	}
	line := "kept in the colony's history on " + strings.Join(k.Nodes, ", ")
	if len(k.Missed) > 0 {
		line += "; fetched later by " + strings.Join(k.Missed, "; ")
	}
	fmt.Fprintln(os.Stderr, line)
}

// show prints the runs; kept is what went wrong with keeping them.
func (b *Bench) show(runs []*bench.Run, kept error) error {
	if len(runs) == 1 && len(runs[0].Results) == 0 && len(runs[0].Skipped) > 0 && !b.Console.JSON {
		return nothingMeasured(runs[0])
	}
	hasOutcome := func(run *bench.Run) bool { return len(run.Results)+len(run.Skipped) > 0 || run.Stopped != "" }
	if len(b.Options.Only) > 0 && !slices.ContainsFunc(runs, hasOutcome) {
		return fmt.Errorf("nothing was measured: this run cannot measure %s. For figures between machines, use --all-pairs without --only", strings.Join(b.Options.Only, ", "))
	}
	if err := b.print(runs); err != nil {
		return err
	}
	if kept != nil {
		return fmt.Errorf("cannot save the result: %w", kept)
	}
	for _, run := range runs {
		if run.Stopped != "" {
			return fmt.Errorf("%s", run.Stopped)
		}
		if len(run.Results) == 0 && len(run.Skipped) > 0 {
			return nothingMeasured(run)
		}
	}
	return nil
}

// nothingMeasured says why, in one line. A host that was to be reached by ssh was not.
func nothingMeasured(run *bench.Run) error {
	err := fmt.Errorf("nothing could be measured: %s", run.Skipped[0].Reason)
	if slices.Equal(run.Groups, []string{"ssh"}) {
		return &honeyant.Error{Kind: honeyant.Unavailable, Err: err}
	}
	return err
}
