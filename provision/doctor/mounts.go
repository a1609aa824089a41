package doctor

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// checkMounts reports missing mounts, and files hidden under mounts.
func checkMounts(s *api.Status) (all []Finding) {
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

// checkDirectoryLocks names the programs that have a flock on a directory of the colony. Linux asks
// the daemon for locks on files, so it lists only those on directories.
func checkDirectoryLocks(locks []proc.Flock, mounts []proc.Mount) (all []Finding) {
	for _, l := range locks {
		at := slices.IndexFunc(mounts, func(m proc.Mount) bool {
			return m.Type == "fuse.honeyant" && m.Major == l.Major && m.Minor == l.Minor
		})
		if at < 0 {
			continue
		}
		all = append(all, Finding{Subject: "mount", Level: Note,
			Text: fmt.Sprintf("process %d has a flock on a directory in %s (inode %d), which does not exclude other machines", l.PID, mounts[at].Point, l.Ino),
			Mend: "lock a file instead, as in: flock DIRECTORY/lock COMMAND"})
	}
	return all
}
