package trash

import "testing"

// KeepingAtLeast returns the options with fewer inodes that the trash keeps in any case.
func (o JobOptions) KeepingAtLeast(files uint64) JobOptions {
	o.leastFiles = files
	return o
}

// GatherAtMost lowers the entries that Deletions holds, for one test.
func GatherAtMost(t *testing.T, entries int) {
	was := maxGathered
	maxGathered = entries
	t.Cleanup(func() { maxGathered = was })
}
