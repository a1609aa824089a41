package differential

import (
	"fmt"
	"maps"
	"strings"
	"time"
)

// pairing knows which file of the colony is which of ext4, and their times when last seen.
type pairing struct {
	onColony, onExt4 map[string]string // by the ID on the other side
	times            map[string][2]file
}

func newPairing() pairing {
	return pairing{map[string]string{}, map[string]string{}, map[string][2]file{}}
}

// An outcome is what a call gave on ext4 and on the colony.
type outcome struct {
	call
	want, got answer
}

// add pairs the files of an outcome. It returns the first difference, and then changes nothing.
func (p *pairing) add(o outcome) (difference string) {
	if o.want.Errno != o.got.Errno || o.want.Text != o.got.Text || len(o.want.Files) != len(o.got.Files) {
		return differingLines(o.want.String(), o.got.String())
	}
	next := pairing{maps.Clone(p.onColony), maps.Clone(p.onExt4), maps.Clone(p.times)}
	for i, want := range o.want.Files {
		difference = next.addFile(want, o.got.Files[i])
		if difference != "" {
			lines := strings.Split(o.got.String(), "\n")
			return difference + ": " + lines[max(0, len(lines)-len(o.got.Files)+i)]
		}
	}
	*p = next
	return ""
}

func (p *pairing) addFile(want, got file) (difference string) {
	if p.onColony[want.ID] == "" && p.onExt4[got.ID] == "" {
		p.onColony[want.ID], p.onExt4[got.ID] = got.ID, want.ID
	}
	if p.onColony[want.ID] != got.ID {
		return fmt.Sprintf("inode %s is another file than on ext4", got.ID)
	}
	if got.Mtime == 0 {
		return ""
	}
	last := p.times[got.ID]
	p.times[got.ID] = [2]file{want, got}
	return compareTime("atime", 0, want.Atime, 0, got.Atime) +
		compareTime("mtime", last[0].Mtime, want.Mtime, last[1].Mtime, got.Mtime) +
		compareTime("ctime", last[0].Ctime, want.Ctime, last[1].Ctime, got.Ctime)
}

// Programs set only times before this one. Later ones come from a clock.
var clockTimes = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// compareTime wants a time that was set to be equal, and a clock's to move on both sides or none.
func compareTime(name string, wantBefore, want, gotBefore, got int64) string {
	switch {
	case got == 0:
	case min(want, got) < clockTimes && want != got:
		return fmt.Sprintf("%s is %d, and %d on ext4. ", name, got, want)
	case gotBefore == 0:
	case want == wantBefore && got != gotBefore:
		return fmt.Sprintf("%s moved by %v, but not on ext4. ", name, time.Duration(got-gotBefore))
	case want != wantBefore && got == gotBefore:
		return fmt.Sprintf("%s moved only on ext4. ", name)
	}
	return ""
}

func differingLines(want, got string) string {
	wanted, found := strings.Split(want, "\n"), strings.Split(got, "\n")
	for len(wanted) > 1 && len(found) > 1 && wanted[0] == found[0] {
		wanted, found = wanted[1:], found[1:]
	}
	return fmt.Sprintf("ext4:   %s\ncolony: %s", wanted[0], found[0])
}
