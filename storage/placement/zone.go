package placement

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// zone is machines that fail together.
type zone struct {
	one    honeyant.Node // of them
	copies int           // of the chunk, there already or chosen
}

type zones []zone

// find answers the index of a node's zone, which it adds if it is new.
func (z *zones) find(n honeyant.Node) int {
	i := slices.IndexFunc(*z, func(o zone) bool { return o.one.SameZone(n) })
	if i < 0 {
		i = len(*z)
		*z = append(*z, zone{one: n})
	}
	return i
}

// partners is with how many others a node shares its chunks [L7]. When it is lost, they send the
// copies: with one partner, a repair has one link and one disk, however large the colony is.
const partners = 4

// rotate puts a list into one of some orders, which differ by a step. order in [0, 1) says which.
func rotate(list []candidate, step int, order float64, orders int) {
	if len(list) > 1 {
		by := step * int(order*float64(min(orders, len(list)))) % len(list)
		slices.Reverse(list[:by])
		slices.Reverse(list[by:])
		slices.Reverse(list)
	}
}

// draw picks n of all: as evenly over the zones as they have nodes [L5], and within that by weight.
func (z zones) draw(all []candidate, n int, random func() uint64) (chosen []candidate) {
	start := unit(random) // the same in all zones, which pairs their nodes [L7]
	order := unit(random)
	if len(z) == 1 || n >= len(all) {
		if n > 1 && n < len(all) {
			// As in a tournament, each order gives each node another partner. With this step, those
			// are the neighbours that unequal weights give it anyway.
			circle := all[:len(all)-1+len(all)%2]
			rotate(circle, len(circle)/2+1, order, max(1, partners/(n-1)))
			slices.Reverse(all[len(all)/2:])
		}
		chosen = draw(all, n, start)
		shuffle(chosen, random)
		return chosen
	}
	members := make([][]candidate, len(z))
	for _, c := range all {
		members[c.zone] = append(members[c.zone], c)
	}
	quota := make([]int, len(z))
	for n > 0 {
		// Those with the fewest copies that have a node left: one more for each, or for some of
		// them by weight.
		fewest := -1
		var open []candidate
		for i := range z {
			if quota[i] == len(members[i]) {
				continue
			}
			if have := z[i].copies + quota[i]; fewest < 0 || have < fewest {
				fewest, open = have, open[:0]
			} else if have > fewest {
				continue
			}
			whole := candidate{zone: i}
			for _, c := range members[i] {
				whole.weight += c.weight
			}
			open = append(open, whole)
		}
		if len(open) == 0 {
			break
		}
		for _, c := range draw(open, min(n, len(open)), unit(random)) {
			quota[c.zone]++
			n--
		}
	}
	for i := range z {
		rotate(members[i], len(chosen), order, max(1, partners/(len(z)-1)))
		chosen = append(chosen, draw(members[i], quota[i], start)...)
	}
	shuffle(chosen, random)
	return chosen
}

// Zones counts the zones that stores are in.
func Zones(m *honeyant.Map, stores []honeyant.StoreID) int {
	var in zones
	for _, id := range stores {
		if s, ok := m.Store(id); ok {
			n, _ := m.Node(s.Node)
			in.find(n)
		}
	}
	return len(in)
}
