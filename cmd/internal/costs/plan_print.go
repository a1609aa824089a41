// This file prints a plan with its arithmetic and assumptions, so that a person can check it.

package costs

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func (p *Plan) show(w io.Writer, a *PlanAnswer) {
	command.Printf(w, "Machines: %s\n", a.Machines)
	showFleet(w, a.Fleet)
	fmt.Fprintln(w)
	p.showWays(w, a.Outcomes, a.Advice)
	if len(a.Without) > 0 {
		fmt.Fprintln(w, "\nWithout each of the machines, used in the same way:")
		for _, m := range a.Without {
			command.Printf(w, "  %s: %s\n", m.Machine, m.Verdict)
		}
	}
	if a.WhatIf == "" {
		return
	}
	command.Printf(w, "\n%s\nWhat if: %s\n\n", strings.Repeat("─", 60), a.WhatIf)
	showFleet(w, a.WhatFleet)
	fmt.Fprintln(w)
	p.showWays(w, a.WhatWays, *a.WhatAdvice)
	showDifference(w, a)
}

func showFleet(w io.Writer, fleet []advice.Machine) {
	if len(fleet) == 0 || len(fleet) > 12 {
		return
	}
	legend := "? assumed, not measured"
	mark := func(f advice.Figure) string {
		text := fmt.Sprintf("%.3g", f.Value)
		if f.Value >= 1000 {
			text = fmt.Sprintf("%.0f", f.Value)
		}
		if f.Origin == advice.Assumed {
			text += "?"
		}
		if f.IsDisturbed() {
			text, legend = text+"*", "? assumed, not measured; * the machine was not idle, so measure again"
		}
		return text
	}
	var rows [][]string
	for _, m := range fleet {
		price := "?"
		if m.Monthly != nil {
			price = m.Monthly.String()
		}
		rows = append(rows, []string{m.Name, m.Offer, mark(m.DiskGB), mark(m.Net), mark(m.DiskWrite), mark(m.DiskRead), mark(m.Fsync), mark(m.RTT), mark(m.Speed), price})
	}
	command.PrintWideTable(w, []string{"machine", "plan", "GB", "net MB/s", "write MB/s", "read MB/s", "fsync ms", "rtt ms", "cpu", "a month"}, rows, "rtt ms", "fsync ms", "cpu", "read MB/s", "net MB/s")
	fmt.Fprintln(w, legend)
}

func (p *Plan) showWays(w io.Writer, ways []*advice.Outcome, r advice.Recommendation) {
	var rows [][]string
	for _, o := range ways {
		name := o.Title
		if o == r.Best {
			name = "→ " + name
		}
		if o.NotBuilt != "" {
			name += " ‡"
		}
		usable := fmt.Sprintf("%.0f", o.UsableGB)
		if o.Unlimited {
			usable = "any"
		}
		month, perGB := "?", "?"
		if o.Monthly != nil {
			month = o.Monthly.String()
		}
		if o.PerGB != nil {
			perGB = o.PerGB.String()
		}
		rows = append(rows, []string{name, month, perGB, o.Keep, usable, fmt.Sprintf("%.0f / %.0f", o.Write.MBps, o.WriteAll.MBps),
			fmt.Sprintf("%.0f / %.0f", o.Read.MBps, o.ReadAll.MBps), fmt.Sprintf("%.0f / %.0f", o.Create.Alone.PerSecond, o.Create.Shared.PerSecond),
			fmt.Sprint(o.Risk.Tolerates), advice.Probability(o.Risk.EitherYear)})
	}
	command.PrintWideTable(w, []string{"way", "a month", "a GB", "keeps", "GB fit", "write MB/s", "read MB/s", "files/s", "survives", "loss a year"}, rows, "loss a year", "files/s", "a GB", "keeps", "read MB/s")
	command.Printf(w, "MB/s: one machine / all machines. files/s: 4 KiB files, private / shared directory. survives: simultaneous machine failures.\n")
	for _, o := range ways {
		if o.Bucket != nil {
			command.Printf(w, "%s: %s costs %s a month\n", o.Title, o.BucketPlan, o.Bucket.String())
		}
	}
	p.showCredits(w, ways)
	for _, o := range ways {
		if o.NotBuilt != "" {
			command.Printf(w, "‡ %s: %s\n", o.Title, o.NotBuilt)
		}
	}
	if !sameMade(ways) { // the same for all says nothing new
		fmt.Fprintln(w)
		for _, o := range ways {
			command.Printf(w, "%s: %s\n", o.Title, strings.Join(o.Made, ", "))
		}
	}
	fmt.Fprintln(w)
	if r.Best == nil {
		command.Printf(w, "Recommended: none. %s\n", r.Why)
	} else {
		command.Printf(w, "Recommended: %s. %s\n", r.Title, r.Why)
	}
	for _, line := range r.Against {
		command.Printf(w, "  not %s\n", line)
	}
	for _, o := range ways {
		if o == r.Best || p.Explain || r.Best == nil && o == ways[0] {
			command.Printf(w, "\nArithmetic of %s:\n", o.Title)
			for _, s := range o.Steps {
				command.Printf(w, "  %s\n", s)
			}
		}
	}
	if len(ways) > 0 && len(ways[0].Assumed) > 0 {
		command.Printf(w, "\nAssumed, because nothing was measured (honeyant bench does it): %s.\n", strings.Join(ways[0].Assumed, "; "))
	}
	command.Printf(w, "Assumed: each machine has a %.2g %% chance of permanent failure per year. This excludes "+
		"events that hit all machines (provider, region, a wrong command), so keep a backup "+
		"elsewhere.\n", 100*p.setting.Hazards.LossPerYear)
}

// sameMade reports whether all ways use the same machines.
func sameMade(ways []*advice.Outcome) bool {
	for _, o := range ways {
		if strings.Join(o.Made, ",") != strings.Join(ways[0].Made, ",") {
			return false
		}
	}
	return true
}

// showCredits tells what remains on machines whose processors live on credits.
func (p *Plan) showCredits(w io.Writer, ways []*advice.Outcome) {
	for _, o := range ways {
		if s := o.Spent; s.Applies && (s.WriteMBps < 0.9*o.Write.MBps || s.CreateFiles < 0.9*o.Create.Alone.PerSecond) {
			command.Printf(w, "%s, after the processors' credits are spent: one writer %.0f MB/s, one reader %.0f MB/s, %.0f files of 4 KiB a second\n",
				o.Title, s.WriteMBps, s.ReadMBps, s.CreateFiles)
		}
	}
}

// showDifference compares the two recommendations.
func showDifference(w io.Writer, a *PlanAnswer) {
	was, is := a.Advice.Best, a.WhatAdvice.Best
	if was == nil || is == nil {
		return
	}
	var words []string
	if was.Monthly != nil && is.Monthly != nil && was.Monthly.Currency == is.Monthly.Currency {
		words = append(words, fmt.Sprintf("%s → %s a month", was.Monthly, is.Monthly))
	}
	words = append(words, fmt.Sprintf("%.0f → %.0f GB fit", was.UsableGB, is.UsableGB),
		fmt.Sprintf("%.0f → %.0f MB/s written in sum", was.WriteAll.MBps, is.WriteAll.MBps),
		fmt.Sprintf("loss within a year %s → %s", advice.Probability(was.Risk.EitherYear), advice.Probability(is.Risk.EitherYear)))
	command.Printf(w, "\nFrom %s on %d machines to %s on %d: %s.\n", was.Title, was.Machines, is.Title, is.Machines, strings.Join(words, ", "))
}
