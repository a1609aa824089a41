package advice

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

const (
	// keptRoom is the share of its room that a colony must keep when it gains a copy.
	keptRoom = 0.9
	// mostAdded bounds the machines that an option adds.
	mostAdded = 100
)

// room returns how many GB fit on a fleet with so many copies of each.
func room(fleet []Machine, copies int) float64 {
	return Colony{Machines: fleet, Copies: copies}.usableSpread()
}

func storeCount(fleet []Machine) int { return len((&Colony{Machines: fleet}).stores()) }

// neededRoom returns the room to plan for. While there are fewer stores than copies, a new one gets
// a copy of everything, so a small one would limit the whole colony.
func neededRoom(fleet []Machine, gb float64, copies int) float64 {
	if stores := storeCount(fleet); stores > 0 && stores < copies {
		return max(gb*reserve, keptRoom*room(fleet, stores))
	}
	return gb * reserve
}

// grow returns the cheapest machines of one plan, up to most, with which gb fit; nil if none do.
func grow(t *Table, fleet []Machine, gb float64, copies, most int) (added []Machine) {
	least, name := math.Inf(1), freeName(fleet)
	for _, o := range orderable(t, fleet, 1, assumedMemory) {
		more := slices.Repeat([]Machine{FromOffer(name, o)}, most)
		n := 1 + sort.Search(most, func(i int) bool { return room(slices.Concat(fleet, more[:i+1]), copies) > gb })
		if price := float64(n) * t.Rates.dollars(&o.Monthly); n <= most && price < least {
			added, least = more[:n], price
		}
	}
	return added
}

// shrink drops the stores that gb do not need, the dearest first. It keeps automatic failover.
func shrink(rates Rates, fleet []Machine, gb float64, copies int) (kept []Machine, dropped []string) {
	kept = slices.Clone(fleet)
	slices.SortStableFunc(kept, func(a, b Machine) int { return cmp.Compare(rates.dollars(a.Monthly), rates.dollars(b.Monthly)) })
	for i := len(kept) - 1; i >= 0 && len(kept) > fewest; i-- {
		if rest := slices.Concat(kept[:i], kept[i+1:]); kept[i].DiskGB.Value > 0 && room(rest, copies) > gb {
			dropped, kept = append(dropped, kept[i].Name), rest
		}
	}
	return kept, dropped
}

// dollars returns a price for comparisons; 0 if it is unknown.
func (r Rates) dollars(price *Money) float64 {
	if price == nil {
		return 0
	}
	m, _ := r.Convert(*price, "USD")
	return m.Amount
}
