package doctor

import (
	"fmt"

	"github.com/honeyant/honeyant/admin"
)

// checkMounts reports missing mounts, and files hidden under mounts.
func checkMounts(s *admin.Status) (all []Finding) {
	for _, m := range s.Missing {
		f := Finding{Subject: "mount", Level: Bad, Text: fmt.Sprintf("%s is not mounted: %s", m.Path, m.Reason),
			Mend: "honeyant umount " + m.Path + "   if you no longer want it; until then the daemon keeps retrying"}
		if m.Unmounted {
			f.Mend = fmt.Sprintf("honeyant mount %s   (or honeyant umount %s, if you no longer want it)", m.Path, m.Path)
		}
		all = append(all, f)
	}
	for _, m := range s.Mounts {
		if m.Hidden > 0 {
			all = append(all, Finding{Subject: "mount", Level: Note, Text: fmt.Sprintf("files lie hidden below %s (%d), written there while it was not mounted", m.Path, m.Hidden),
				Mend: "honeyant help mounts   explains how to recover them"})
		}
	}
	return all
}
