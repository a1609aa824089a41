package buckets

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	paceSlot   = 10 * time.Minute
	paceSlots  = 6 // finished ones that are remembered
	leastSlots = 2 // fewer cannot tell a burst from the usual
	meanMonth  = 730 * time.Hour
)

// pace is the use of a bucket in the last hour.
type pace struct {
	Since int64  `json:"since"` // when the last slot began, in Unix seconds
	Slots []slot `json:"slots"` // oldest first
}

// slot is writes, reads and downloaded bytes. It has no names, to keep the ledger small.
type slot [3]int64

// at returns a copy whose last slot is the present one.
func (p pace) at(now time.Time) pace {
	passed := now.Sub(time.Unix(p.Since, 0)) / paceSlot
	if len(p.Slots) == 0 || passed < 0 {
		return pace{now.Unix(), make([]slot, 1)}
	}
	slots := slices.Concat(p.Slots, make([]slot, min(passed, paceSlots+1)))
	return pace{p.Since + int64(passed*paceSlot/time.Second), slots[max(0, len(slots)-paceSlots-1):]}
}

func (p pace) plus(u bucket.Usage) pace {
	p = p.at(time.Now())
	for i, count := range (slot{u.Writes, u.Reads, u.Downloaded}) {
		p.Slots[len(p.Slots)-1][i] += count
	}
	return p
}

// Projected returns the requests and downloads of a month at the usual pace of the last hour. That
// is the median, so one large copy does not count a thousand times. ok is false at first.
func (a Account) Projected() (month bucket.Usage, ok bool) {
	slots := a.Pace.at(time.Now()).Slots
	finished := slots[:len(slots)-1]
	if len(finished) < leastSlots {
		return month, false
	}
	for i, total := range []*int64{&month.Writes, &month.Reads, &month.Downloaded} {
		var counts []int64
		for _, s := range finished {
			counts = append(counts, s[i])
		}
		slices.Sort(counts)
		*total = counts[(len(counts)-1)/2] * int64(meanMonth/paceSlot)
	}
	return month, true
}
