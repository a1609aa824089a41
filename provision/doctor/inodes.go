package doctor

// Free bytes say nothing of a disk whose inodes run out.

import (
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// inodesShort is the share in use from which they are mentioned.
const inodesShort = 0.9

// checkInodes is about the disk that uses the most, of the node's directory and its stores.
func checkInodes(dir string, cfg *config.Config) []Finding {
	paths := []string{existingParent(dir)}
	for _, s := range cfg.Stores {
		paths = append(paths, s.Path)
	}
	return judgeInodes(diskspace.Fullest(paths...))
}

func judgeInodes(c diskspace.Count) []Finding {
	f := Finding{Subject: "inodes", Level: Note, Text: c.String(), Mend: howto.FreeInodes}
	switch {
	case c.Exhausted():
		f.Level, f.Text = Bad, f.Text+"; it takes no new data, and the daemon cannot start"
	case c.Share() < inodesShort:
		return nil
	}
	return []Finding{f}
}
