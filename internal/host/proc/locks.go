package proc

import (
	"fmt"
	"strings"
)

// Flock is a flock(2) lock that this kernel keeps itself.
type Flock struct {
	PID          int
	Major, Minor uint32 // of the file's st_dev
	Ino          uint64
}

// Flocks lists those that processes hold.
func Flocks() []Flock { return parseFlocks(read("/proc/locks")) }

func parseFlocks(text string) (all []Flock) {
	for line := range strings.Lines(text) {
		var l Flock
		var number int
		var mode, access string
		_, err := fmt.Sscanf(line, "%d: FLOCK %s %s %d %x:%x:%d", &number, &mode, &access, &l.PID, &l.Major, &l.Minor, &l.Ino)
		if err == nil { // other lines have other kinds of locks, or waiters
			all = append(all, l)
		}
	}
	return all
}
