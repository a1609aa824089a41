// A wrong clock gives wrong times to files, recovery points and schedules. Nobody here knows the
// right time, the leader least of all. So a clock is named only if most of the others agree.

package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
)

// clocksApart is far more than an answer takes, and far less than the 15 minutes that S3 accepts.
const clocksApart = time.Minute

// clockOffset is how far a clock is ahead of the leader's.
type clockOffset struct {
	name  string
	ahead time.Duration
}

// clockOffsets returns those of the machines and the buckets' servers, the earliest clock first.
func (v *view) clockOffsets() (all []clockOffset) {
	for i := range v.Machines {
		m := &v.Machines[i]
		if f := cmp.Or(m.Latest, m.Facts); m.State == honeyant.NodeUp && f != nil && !f.Clock.IsZero() {
			all = append(all, clockOffset{m.displayName(), f.Clock.Sub(f.Told)})
		} else if m.Leads {
			all = append(all, clockOffset{m.displayName(), 0})
		}
	}
	for _, b := range v.Buckets {
		if !b.Clock.IsZero() {
			all = append(all, clockOffset{"the server of bucket " + b.Name, b.Clock.Sub(v.Now)})
		}
	}
	slices.SortStableFunc(all, func(a, b clockOffset) int { return cmp.Compare(a.ahead, b.ahead) })
	return all
}

// clocks is about clocks that differ.
func (v *view) clocks() {
	all := v.clockOffsets()
	if len(all) < 2 {
		return
	}
	usual := all[len(all)/2]
	var odd []string
	for _, c := range all {
		switch apart := c.ahead - usual.ahead; {
		case apart > clocksApart:
			odd = append(odd, fmt.Sprintf("%s is %s ahead of", c.name, human.About(apart)))
		case apart < -clocksApart:
			odd = append(odd, fmt.Sprintf("%s is %s behind", c.name, human.About(-apart)))
		}
	}
	if len(odd) == 0 {
		return
	}
	against := " the others"
	if 2*len(odd) >= len(all) {
		against = " " + usual.name
	}
	for i := range odd {
		odd[i] += against
	}
	v.add(Finding{Key: "clocks", Level: Warning, Hold: 30 * time.Second, Repeat: day, Over: "The clocks agree again.",
		Title: fmt.Sprintf("The clocks differ: %s.", strings.Join(firstOf(odd), "; ")),
		Cause: "Files, snapshots and recovery points may get wrong times, and a bucket may refuse requests.",
		Do:    "Check each with date -u. On the wrong one, run: timedatectl set-ntp true"})
}
