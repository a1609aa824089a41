// This file detects restarts from the machines' boot times, since no leader sees a power cut that
// hits all of them. It may miss a restart, but invents none. A restart is recorded as an event, and
// raises no alert.

package alerts

import (
	"time"

	"github.com/honeyant/honeyant/internal/parse"
)

// restarts compares with the traces, so call it before observe.
func (st *State) restarts(s *Snapshot) (list []Message) {
	for i := range s.Machines {
		m := &s.Machines[i]
		t := st.Traces[m.ID.String()]
		if t == nil || m.Facts == nil || m.Laptop {
			continue
		}
		// Setting the clock moves the boot time too, but does not reset the processor time.
		if m.Facts.Booted.Sub(t.Booted) > time.Minute && m.Facts.Busy < t.Last.Busy {
			list = append(list, Message{At: s.Now, Event: Begins, Key: "restarted/" + m.ID.String(), Level: Notice, Since: s.Now,
				Title: parse.Clean(m.displayName()) + " is back after a reboot or a power loss."})
		}
	}
	return list
}
