package retention

import (
	"slices"
	"time"
)

// Day is the unit of retention. A place that works gets at least one point in each.
const Day = 24 * time.Hour

// longestGap is the most that older points age between two new ones.
const longestGap = Day + time.Hour

// Add appends a place's newest point. Ages are measured from it, and a long gap counts as about a
// day. So neither an outage nor a clock that jumps ends the past.
func (ps Points) Add(p Point) Points {
	p.clock = p.Made
	if len(ps) > 0 {
		last := ps[len(ps)-1]
		gap := p.Made.Sub(last.Made).Abs()
		p.clock = last.clock.Add(min(gap, longestGap))
	}
	return append(slices.Clone(ps), p)
}

func (ps Points) age(i int) time.Duration { return ps[len(ps)-1].clock.Sub(ps[i].clock) }

// period returns in how much time one point of that age stays. 0 keeps all.
func period(age time.Duration) time.Duration {
	switch {
	case age < time.Hour:
		return 0
	case age < 2*Day:
		return time.Hour
	case age < 30*Day:
		return Day
	}
	return 7 * Day
}

// mostRecent bounds the points of the last hour, which a person can make at any rate.
const mostRecent = 24

// Thin returns those of a place's points that stay: one that reaches back the whole time, and
// after it the last of each period. A pinned one always stays.
func (ps Points) Thin(days int) (stay Points) {
	first := 0
	for first < len(ps)-1 && ps.age(first+1) >= time.Duration(days)*Day {
		first++
	}
	for i, p := range ps {
		if p.Pinned || days > 0 && i >= first && (i == first || i == len(ps)-1 || ps.endsPeriod(i)) {
			stay = append(stay, p)
		}
	}
	return stay
}

func (ps Points) endsPeriod(i int) bool {
	length := period(ps.age(i + 1))
	if length == 0 && len(ps)-i <= mostRecent {
		return true
	}
	length = max(length, 10*time.Minute)
	return !ps[i].clock.Truncate(length).Equal(ps[i+1].clock.Truncate(length))
}

// Shed gives up one of a place's points for room, but no pinned one. The one that reaches back a
// day goes last: what fills the place may be the damage that it can undo.
func (ps Points) Shed() Points {
	unpinned := ps.Unpinned()
	if len(unpinned) == 0 {
		return ps
	}
	i := unpinned[0]
	if len(unpinned) > 1 && ps.age(unpinned[1]) < Day {
		i = unpinned[1]
	}
	return slices.Delete(slices.Clone(ps), i, i+1)
}

// Unpinned returns the indexes of the points that Shed may give up.
func (ps Points) Unpinned() (indexes []int) {
	for i, p := range ps {
		if !p.Pinned {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
