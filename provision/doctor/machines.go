package doctor

import (
	"fmt"

	"github.com/honeyant/honeyant/api"
)

// checkMachines names the machines that the colony finds unfit. Only a fault of this one is Bad.
func checkMachines(s *api.Status) (found []Finding) {
	for _, one := range s.Nodes {
		if one.Locked {
			found = append(found, Finding{Subject: "machine", Level: Note, Text: fmt.Sprintf("%s (%s) is down. %s", one.ID, one.Name, one.Reason)})
			continue
		}
		if one.Fault == "" {
			continue
		}
		f := Finding{Subject: "machine", Level: Note, Text: fmt.Sprintf("%s (%s) is unfit. %s", one.ID, one.Name, one.Reason)}
		if one.ID == s.Self {
			f.Level, f.Text = Bad, "this machine is unfit. "+one.Reason
		}
		found = append(found, f)
	}
	return found
}
