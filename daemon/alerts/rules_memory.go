// This file reports that the kernel has killed a process for lack of memory. The alert names the
// application that held the most, which need not be the victim. It ends without a message.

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
