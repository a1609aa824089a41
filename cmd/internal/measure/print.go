// This file prints a run's figures with their spread, and with whatever was left out or disturbed.

package measure

import (
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/capacity/netbench"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
)

// announce says before anything is measured what a run will do, and what it will not.
func (b *Bench) announce(p *bench.Plan) {
	fmt.Fprintf(os.Stderr, "measuring %s: about %s\n", strings.Join(p.Groups, ", "), human.About(p.Total.Lasts))
	if p.FileBytes > 0 {
		fmt.Fprintf(os.Stderr, "test file of %s in %s (%s free), removed at the end\n", human.Size(p.FileBytes), p.Directory, human.Size(p.FreeBytes))
	}
	for _, n := range p.Missing {
		fmt.Fprintf(os.Stderr, "left out of %s: %s is not installed (%s)\n", n.Group, n.Program, n.Why)
	}
}

// DryRunAnswer is what --dry-run --json prints.
type DryRunAnswer struct {
	*bench.Plan
	Seconds float64 `json:"seconds"`
	Cost    float64 `json:"cost"` // in the currency of the prices given
}

func (b *Bench) printPlan(p *bench.Plan) error {
	if b.Console.JSON {
		return command.PrintJSON(os.Stdout, DryRunAnswer{Plan: p, Seconds: p.Total.Lasts.Seconds(), Cost: p.Cost(b.Tariff)})
	}
	rows := [][]string{}
	for _, u := range append(p.Uses, p.Total) {
		rows = append(rows, []string{u.Group, human.About(u.Lasts), human.About(u.CPU), human.Size(u.WriteBytes), human.Size(u.ReadBytes), strconv.FormatInt(u.DiskOps, 10), human.Size(u.NetBytes)})
	}
	command.PrintTable(os.Stdout, []string{"group", "lasts", "cpu time", "writes ≤", "reads ≤", "disk operations ≤", "traffic out ≤"}, rows)
	fmt.Println()
	if p.FileBytes > 0 {
		fmt.Printf("Test file: %s in %s, where %s are free.\n", human.Size(p.FileBytes), p.Directory, human.Size(p.FreeBytes))
	}
	for _, n := range p.Missing {
		fmt.Printf("Left out of %s: %s is not installed (%s).\n", n.Group, n.Program, n.Why)
	}
	if b.Tariff == (bench.Tariff{}) {
		fmt.Println("Cost: set --cost-gb and --cost-million-ops if your provider charges for them.")
	} else {
		fmt.Printf("Cost: at most %.4f, at %g per outbound GB and %g per million disk operations.\n", p.Cost(b.Tariff), b.Tariff.PerGBOut, b.Tariff.PerMillionOps)
	}
	fmt.Println("Nothing was measured or written.")
	return nil
}

func (b *Bench) print(runs []*bench.Run) error {
	if b.Console.JSON {
		if len(runs) == 1 && !b.Colony.Wanted() {
			return command.PrintJSON(os.Stdout, runs[0])
		}
		return command.PrintJSON(os.Stdout, runs)
	}
	past, _, _ := history.Load(b.historyDir()) // without a history nothing is unusual
	for i, run := range runs {
		if i > 0 {
			fmt.Println()
		}
		printRun(run)
		printRemarks(os.Stdout, run, past)
	}
	printVerdicts(os.Stdout, runs)
	return nil
}

func printRun(run *bench.Run) {
	h := run.Host
	where := h.CPU
	if h.Plan != "" {
		where = h.Plan + ", " + where
	}
	command.PrintText(os.Stdout, "", fmt.Sprintf("%s: %s, %d processors, %s, %s, kernel %s, %s", h.Name, where, h.Cores, human.Size(h.MemoryBytes), h.OS, h.Kernel, h.Platform()))
	rows := [][]string{}
	for i := range run.Results {
		rows = append(rows, resultRow(run, &run.Results[i]))
	}
	if len(rows) > 0 {
		command.PrintWideTable(os.Stdout, []string{"what", "figure", "unit", "±", "p99", "besides", ""}, rows, "besides", "p99")
	}
	reasons := map[string][]string{}
	var order []string
	for _, k := range run.Skipped {
		if reasons[k.Reason] == nil {
			order = append(order, k.Reason)
		}
		name := k.Name
		if k.Peer != nil {
			name += " " + k.Peer.From + "→" + k.Peer.To
		}
		reasons[k.Reason] = append(reasons[k.Reason], name)
	}
	for _, reason := range order {
		command.PrintText(os.Stdout, "", fmt.Sprintf("left out: %s: %s", strings.Join(reasons[reason], ", "), reason))
	}
	if s := run.Spent; s != nil {
		command.PrintText(os.Stdout, "", fmt.Sprintf("Spent: %s written to disks, %s read from them, %s sent by this machine.", human.Size(s.WriteBytes), human.Size(s.ReadBytes), human.Size(s.NetSentBytes)))
	}
	if run.Tainted {
		command.PrintText(os.Stdout, "", fmt.Sprintf("Not idle (results marked * may be too low): %s.", strings.Join(run.Why, "; ")))
	}
}

// printRemarks prints what the figures alone do not show: their caveats, when compression pays, and
// which are far from the machine's earlier runs.
func printRemarks(w io.Writer, run *bench.Run, past []*bench.Run) {
	for _, note := range run.Remarks() {
		command.PrintText(w, "note: ", note)
	}
	for _, o := range history.Outliers(run, past) {
		command.PrintText(w, "unusual: ", o.String())
	}
}

func resultRow(run *bench.Run, r *bench.Result) []string {
	title := r.Name
	if spec, ok := bench.Lookup(r.Name); ok {
		title = spec.Title
	}
	if r.Peer != nil {
		title += ", " + r.Peer.From + " → " + r.Peer.To
	}
	spread, p99, mark := "", "", ""
	if r.Median != 0 && len(r.Samples) > 1 {
		spread = fmt.Sprintf("%.0f %%", 100*r.MAD/math.Abs(r.Median))
	}
	if r.Latency != nil {
		p99 = figure(r.Latency.P99) + " " + r.Latency.Unit
	}
	if r.Tainted {
		mark = "*"
	}
	var besides []string
	for _, a := range r.Also {
		if strings.HasSuffix(a.Name, "_mad") || a.Name == "p99" {
			continue
		}
		text := strings.ReplaceAll(a.Name, "_", " ") + " " + figure(a.Value)
		if mad, ok := r.Value(a.Name + "_mad"); ok {
			text += " ±" + figure(mad)
		}
		besides = append(besides, text+" "+a.Unit)
	}
	if disk := run.Find("disk.write.seq"); disk != nil && disk.Median > 0 && r.Unit == "MB/s" && (r.Group == "net" || r.Group == "ssh") {
		besides = append(besides, figure(r.Median/disk.Median)+" × local disk")
	}
	return []string{title, figure(r.Median), r.Unit, spread, p99, strings.Join(besides, ", "), mark}
}

// figure is a number with three digits that count.
func figure(v float64) string {
	switch a := math.Abs(v); {
	case a >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case a >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	case a == 0:
		return "0"
	case a >= 0.01:
		return strconv.FormatFloat(v, 'f', 2, 64)
	}
	return strconv.FormatFloat(v, 'g', 2, 64)
}

// progress shows what is being measured: one line that changes on a terminal, a line
// for each result elsewhere.
type progress struct{ terminal, quiet, shown bool }

func newProgress(json bool) *progress {
	terminal := command.IsTerminal(os.Stderr)
	return &progress{terminal: terminal, quiet: json && !terminal}
}

func (p *progress) event(e bench.Event) {
	if p.quiet {
		return
	}
	if !p.terminal {
		if e.Result != nil {
			fmt.Fprintf(os.Stderr, "%s: %s %s\n", e.Result.Key(), figure(e.Result.Median), e.Result.Unit)
		}
		return
	}
	if e.Result != nil || e.Skip != nil {
		return
	}
	title := e.Name
	if spec, ok := bench.Lookup(e.Name); ok {
		title = spec.Title
	}
	fmt.Fprintf(os.Stderr, "\r\x1b[K[%d/%d] %s, about %s left", e.Done+1, e.Of, title, human.About(e.Left))
	p.shown = true
}

func (p *progress) end() {
	if p.shown {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
	}
}

// step shows a step of a measurement on another node.
func (p *progress) step(s *netbench.Step) {
	switch {
	case p.quiet:
	case p.terminal:
		fmt.Fprintf(os.Stderr, "\r\x1b[K%s: %s", s.Node, s.Text)
		p.shown = true
	case s.Result != nil:
		fmt.Fprintf(os.Stderr, "%s: %s %s\n", s.Result.Key(), figure(s.Result.Median), s.Result.Unit)
	}
}
