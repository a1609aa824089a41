// The process that the kernel ends for lack of memory need not be the one that has taken it.
//
// Invariant: the alert names the application that held most, and ends without a word.

package alerts

import (
	"fmt"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) shortages() {
	for i := range v.colony.Machines {
		m := &v.colony.Machines[i]
		s := m.Report.Shortage
		if s == nil {
			continue
		}
		app := parse.Clean(s.App)
		v.add(Finding{Key: availability.ShortageAlert + "/" + m.ID, Level: Warning, Repeat: day,
			Title: fmt.Sprintf("An application has taken too much of the memory of %s.", m),
			Cause: fmt.Sprintf("At %s, the kernel ended a process for lack of memory. The application %s held most: %s of %s, in %s.",
				spec.ScheduleTime(s.At), app, human.Size(s.Bytes), human.Size(s.Total), plural(uint64(s.Processes), "one process", fmt.Sprint(s.Processes, " processes"))),
			Do: fmt.Sprintf("Let %s use less, or give the machine more. Its log: honeyant app logs %[1]s", app)})
	}
}
