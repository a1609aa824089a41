package backup

import (
	"fmt"
	"time"
)

const (
	// Backups with at most shrinkFloor files or names skip the check for shrinking.
	shrinkFloor = 1000
	// keepLarger is how long the backup from before a large loss of files stays. It lasts through a
	// weekend.
	keepLarger = 3 * 24 * time.Hour
)

// larger returns the backups to keep because most of their files were gone in the next one and have
// not come back, and the alarm about that (B3). all is newest first. stands means that the alarm is
// on already; otherwise only a loss since the previous backup counts.
func larger(all []Kept, stands bool) (numbers []uint32, alarm string) {
	for i := 1; i < len(all); i++ {
		k := &all[i]
		if i > 1 && (!stands || all[0].Made.Sub(k.Made) > keepLarger) {
			break
		}
		if text := shrunk(k, &all[0]); text != "" && shrunk(k, &all[i-1]) != "" {
			numbers = append(numbers, k.Number)
			alarm = text
		}
	}
	return numbers, alarm
}

// shrunk returns the alarm if a backup has less than half the files or names of an older one, and
// "" otherwise. Chunks and bytes do not count: they also fall when a snapshot is deleted.
func shrunk(was, now *Kept) string {
	for _, c := range []struct {
		what     string
		was, now uint64
	}{{"files and directories", was.Holds.Inodes, now.Holds.Inodes}, {"names", was.Holds.Names, now.Holds.Names}} {
		if c.was > shrinkFloor && c.now < c.was/2 {
			return fmt.Sprintf("The newest backup holds %d %s, and backup %d of %s held %d. That one is kept until it is three days old. New backups go on.",
				c.now, c.what, was.Number, was.Made.Format("2006-01-02 15:04:05 MST"), c.was)
		}
	}
	return ""
}
