// This file proposes one next step for the existing colony. Figures that the colony does not report
// are assumed.

package costs

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

// plain reports whether the command line asks about this colony as it is.
func (p *Plan) plain() bool {
	return p.GB == 0 && p.Nodes == 0 && p.Copies == 0 && p.Offer+p.Fleet+p.Provider+p.MachinesFile+p.EC+p.Bucket+p.History == "" && !p.Sample && len(p.Add)+len(p.Remove)+len(p.Replace) == 0
}

// colonyDeadline bounds how long the colony is asked for its machines.
const colonyDeadline = 5 * time.Second

// colony returns the machines of this colony with what was measured of them and what they cost, and
// how much its files take. ok is false if none answers.
func (p *Plan) colony(ctx context.Context) (fleet []advice.Machine, usedGB float64, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, colonyDeadline)
	defer cancel()
	var s api.Status
	if api.StatusMethod.Query(ctx, p.Console.Client().Call, &s) != nil || s.Leader == "" {
		return nil, 0, false
	}
	p.status = s
	var told setPrices
	_ = setPricesMethod.Query(ctx, p.Console.Client().Call, &told) // without it prices are those of the measurements
	runs, _, err := LoadHistory(p.Console, "")
	if err != nil {
		runs = nil // what is not known is assumed
	}
	return colonyFleet(p.table, &s, told.Plans, advice.FromRuns(p.table, history.Apart(runs))), float64(bytesOnMachines(&s)) / 1e9, true
}

// bytesOnMachines returns the size of the files that need room on machines, at the default copies.
func bytesOnMachines(s *api.Status) (used int64) {
	if len(s.Buckets) == 0 {
		return s.Bytes.Used
	}
	for _, n := range s.Nodes {
		used += n.UsedBytes
	}
	copies, _ := honeyant.Policy{}.Effective(len(s.Nodes))
	return used / int64(copies)
}

// colonyFleet joins what is known of each machine.
func colonyFleet(table *advice.Table, s *api.Status, plans map[string]machinePrice, measured []advice.Machine) (fleet []advice.Machine) {
	for _, n := range s.Nodes {
		plan, priced := plans[n.ID]
		m := advice.Usual()
		if o, err := table.Find(plan.Name); priced && err == nil {
			m = advice.FromOffer(n.Name, o)
		}
		if i := slices.IndexFunc(measured, func(m advice.Machine) bool { return m.Node == n.ID || m.Node == "" && m.Name == n.Name }); i >= 0 {
			m = measured[i]
		}
		m.Name, m.Node = n.Name, n.ID
		m.DiskGB = advice.Figure{Value: float64(n.CapacityBytes) / 1e9, Origin: advice.Measured, Note: "capacity of its store"}
		if priced {
			m.Monthly = &plan.Monthly
			if plan.Name != "" {
				m.Offer = plan.Name
			}
		}
		fleet = append(fleet, m)
	}
	return fleet
}

// showProposal says in ten lines what to do.
func showProposal(w io.Writer, r *advice.Proposal, fleet []advice.Machine) {
	do := map[advice.Change]string{
		advice.Keep: "Keep the machines as they are.", advice.Drop: fmt.Sprintf("Drop %s.", r.Machine),
		advice.Swap: fmt.Sprintf("Replace %s with %s.", r.Machine, r.Plan), advice.AddOne: fmt.Sprintf("Add a machine: %s.", r.Plan),
		advice.AddBucket: fmt.Sprintf("Add a bucket: %s.", r.Plan),
	}[r.Change]
	command.PrintText(w, "", do+" "+r.Why)
	fmt.Fprintln(w)
	var each []string
	for _, m := range fleet {
		switch {
		case m.Monthly != nil:
			each = append(each, m.Name+" "+m.Monthly.String())
		case slices.ContainsFunc(fleet, func(m advice.Machine) bool { return m.Monthly != nil }):
			each = append(each, m.Name+" without a price")
		default:
			each = append(each, m.Name)
		}
	}
	const mostListed = 6
	if len(each) > mostListed {
		each = append(each[:mostListed], fmt.Sprintf("and %d more", len(each)-mostListed))
	}
	console.Line(w, "now", "%s", strings.Join(each, ", "))
	if r.Now.Monthly != nil {
		cost := r.Now.Monthly.String() + " a month for machines"
		if r.Saves != nil && r.Saves.Amount != 0 {
			verb, difference := "saves", *r.Saves
			if difference.Amount < 0 {
				verb, difference.Amount = "costs", -difference.Amount
			}
			cost += fmt.Sprintf("; the change %s %s a month", verb, difference.Rounded())
		}
		console.Line(w, "money", "%s", cost)
	} else {
		console.Line(w, "money", "not known. Set the price a month: honeyant price set all=5USD")
	}
	then := func(now, then, unit string) string {
		if now == then {
			return now + unit
		}
		return now + " → " + then + unit
	}
	gb := func(o *advice.Outcome) string { return fmt.Sprintf("%.0f", o.UsableGB) }
	used := gigabytes(r.UsedGB) + " in use"
	if r.UsedGB == 0 {
		used = "all free"
	}
	console.Line(w, "room", "%s, %s", then(gb(r.Now), gb(r.Then), " GB"), used)
	assumed := ""
	if slices.ContainsFunc(fleet, func(m advice.Machine) bool { return m.DiskWrite.Origin == advice.Assumed }) {
		assumed = " (assumed, not measured)"
	}
	speed := func(o *advice.Outcome) string { return fmt.Sprintf("%.0f", o.WriteAll.MBps) }
	console.Line(w, "speed", "%s written, all machines together%s", then(speed(r.Now), speed(r.Then), " MB/s"), assumed)
	console.Line(w, "a death", "%s", deathText(r.Then))
	switch r.Change {
	case advice.AddBucket:
		key := "bucket"
		if r.Then.Way == advice.WayTier {
			key = "tier"
		}
		console.Line(w, "to do", "honeyant store add s3://NAME --endpoint URL, then honeyant policy set DIR %s=NAME", key)
	case advice.Drop:
		console.Line(w, "to do", "honeyant node drain %s && honeyant node remove %[1]s", r.Machine)
	case advice.Swap, advice.AddOne:
		console.Line(w, "to do", "honeyant vm create --join, or honeyant token create for a machine that you rent yourself")
	}
}

// deathText says what the loss of one machine would cost.
func deathText(o *advice.Outcome) string {
	switch {
	case o.Risk.Tolerates == 0:
		return "of one machine loses the files that only it holds"
	case o.Machines == 1:
		return "of the machine loses the changes since the last backup (honeyant backup restore --from)"
	case o.Machines < 3:
		return "of one machine loses no file, but a person has to bring the colony up again (honeyant node promote)"
	case o.Risk.ByHand || o.Risk.HealMBps <= 0:
		return "of one machine loses nothing; until another one is there, files have one copy less"
	}
	return fmt.Sprintf("of one machine loses nothing; all copies are there again after %.1f hours", o.Risk.HealHours)
}
