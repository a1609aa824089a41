package alerts

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/howto"
)

const lockedCause = "It is on, but its disks are encrypted, and the key is missing there or wrong, as after a reboot."

// waitForKey is a sentence about machines that lack their disk key.
func waitForKey(names []string) string {
	return and(names) + plural(uint64(len(names)), " waits for its key.", " wait for their key.")
}

// lockedOut rewrites the finding of an outage in which machines wait for their disk key.
func (o *Outage) lockedOut(f *Finding) {
	if len(o.Locked) == 0 {
		return
	}
	others := slices.DeleteFunc(slices.Clone(o.Silent), func(name string) bool { return slices.Contains(o.Locked, name) })
	f.Title = waitForKey(o.Locked)
	if len(others) > 0 {
		f.Title = strings.TrimSuffix(f.Title, ".") + ", and " + and(others) + plural(uint64(len(others)), " does", " do") + " not answer."
	}
	helps := 0
	for _, name := range o.Keepers {
		if slices.Contains(o.Locked, name) {
			helps++
		}
	}
	if helps >= o.Missed { // a promotion would lose changes for nothing
		f.Do = howto.SendKey()
		return
	}
	f.Do = howto.SendKey() + " " + f.Do
}
