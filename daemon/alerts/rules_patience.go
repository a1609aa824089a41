package alerts

import (
	"fmt"
	"time"

	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// Patience is how long the colony waits for a silent machine, and how long it should.
type Patience struct {
	Wait    time.Duration // 0: off
	Advised time.Duration // 0: Wait will do
	Machine string        // whose silence is the reason for the advice
	Silence time.Duration
	Ended   time.Time
}

// impatience is about machines that were taken for dead and came straight back.
func (v *view) impatience() {
	p := &v.Patience
	if p.Advised == 0 {
		return
	}
	v.add(Finding{Key: "patience/advice", Level: Notice, Shown: true,
		Title: fmt.Sprintf("%s was taken for dead, and came back after %s.", p.Machine, human.About(p.Silence)),
		Cause: fmt.Sprintf("That was %s ago. Such a silence can cost a machine its locks and services.", human.About(max(0, v.Now.Sub(p.Ended)))),
		Do:    fmt.Sprintf("If the others may wait that long when a machine really fails: honeyant patience %s", p.Advised)})
}

// shortDeadlines is about machines whose calls would fail while the colony waits for another.
func (v *view) shortDeadlines() {
	wait := v.Patience.Wait
	for i := range v.Machines {
		m := &v.Machines[i]
		if m.Facts == nil || timeouts.Fits(wait, m.Facts.CallDeadline) {
			continue
		}
		v.add(Finding{Key: "deadline/" + m.ID.String(), Level: Warning, Shown: true,
			Title: fmt.Sprintf("The call_deadline of %s is too short for the colony's patience of %s.", m.displayName(), wait),
			Cause: "Its programs may get EIO when another machine fails.",
			Do:    fmt.Sprintf("Set call_deadline to at least %s in its honeyant.toml and restart its daemon, or lower the patience.", wait+timeouts.Headroom)})
	}
}
