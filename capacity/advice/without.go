package advice

import (
	"cmp"
	"fmt"
	"slices"
)

// Without says what a colony would be without one of its machines.
type Without struct {
	Machine string `json:"machine"`
	Drop    bool   `json:"drop"`    // it costs more than it is worth
	Verdict string `json:"verdict"` // in words, with the figures
}

// mostWithout is how many machines are looked at singly: those of a larger fleet that give the
// least for their money.
const mostWithout = 30

// singly is mostWithout, or fewer for hundreds of machines: each look costs the square of the
// fleet.
func singly(machines int) int { return min(mostWithout, max(1, 100*mostWithout/machines)) }

// WithoutEach looks at a fleet without each of its machines in turn, used in the way of best; of
// more than 30 machines at those with the dearest disks. A machine is to be dropped if without it
// everything wanted still fits on copies that survive a loss, no rate falls, and a GB gets no
// dearer. Of fleets of two or less nothing is said. Errors: those of Evaluate.
func WithoutEach(fleet []Machine, best *Outcome, wish Wish, s Setting) ([]Without, error) {
	if len(fleet) < 3 || best == nil {
		return nil, nil
	}
	order := make([]int, len(fleet))
	for i := range order {
		order[i] = i
	}
	if len(fleet) > mostWithout {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(fleet[b].pricePerGB(s.Rates), fleet[a].pricePerGB(s.Rates)) })
		order = order[:singly(len(fleet))]
		slices.Sort(order)
	}
	var all []Without
	for _, i := range order {
		m := fleet[i]
		rest := slices.Delete(slices.Clone(fleet), i, i+1)
		var o *Outcome
		for _, w := range waysOf(rest, wish) {
			if w.title != best.Title || w.colony.Validate() != nil {
				continue
			}
			var err error
			if o, err = sketch(w.colony, s); err != nil {
				return nil, err
			}
		}
		if o == nil {
			all = append(all, Without{m.Name, false, "keep: this layout needs it"})
			continue
		}
		all = append(all, judgeWithout(m, best, o, wish))
	}
	return all, nil
}

// pricePerGB is in US dollars; 0 if it is not known.
func (m *Machine) pricePerGB(rates Rates) float64 {
	return rates.dollars(m.Monthly) / max(m.DiskGB.Value, 1)
}

func judgeWithout(m Machine, was, is *Outcome, wish Wish) Without {
	words := fmt.Sprintf("%.0f → %.0f GB fit, %.0f → %.0f MB/s written in sum, one writer %.0f → %.0f MB/s", was.UsableGB, is.UsableGB, was.WriteAll.MBps, is.WriteAll.MBps, was.Write.MBps, is.Write.MBps)
	priced := was.Monthly != nil && is.Monthly != nil
	if priced {
		words += fmt.Sprintf(", %s → %s a month, %s → %s a GB", was.Monthly, is.Monthly, was.PerGB, is.PerGB)
	}
	drop := priced && is.UsableGB > 0 && is.UsableGB >= wish.GB && is.Risk.Tolerates >= 1 && is.WriteAll.MBps >= was.WriteAll.MBps && is.Write.MBps >= was.Write.MBps &&
		is.monthlyUS < was.monthlyUS && is.monthlyUS/is.UsableGB <= was.monthlyUS/was.UsableGB
	if drop {
		return Without{m.Name, true, "drop: " + words}
	}
	return Without{m.Name, false, "keep: " + words}
}
