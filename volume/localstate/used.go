package localstate

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Programs take and release locks by creating, moving and removing names. A change in the journal
// is lost if its lease is revoked, and another machine may then create the same name. So such a
// change returns only when the leader has confirmed it, except for bulk work in a directory that no
// other machine uses (V17).

const (
	// usedFor is how long a directory counts as used by others after they last wanted it.
	usedFor = time.Minute
	// crowdedFor is how long after that request its names are changed at the leader. A lease would
	// be recalled after each change, and each grant transfers all names of the directory.
	crowdedFor = time.Second
	maxUsed    = 8192
)

// usedDirs records when other machines last wanted each directory. It is guarded by State.mu.
type usedDirs struct {
	at  map[honeyant.Ino]dirUse
	all time.Time // when the map last overflowed; all directories count as used then
}

type dirUse struct {
	seen  time.Time
	maybe time.Time // seen, or our later change at the leader, which recalls their leases unnoticed
}

func (u *usedDirs) note(dir honeyant.Ino) {
	if len(u.at) >= maxUsed {
		maps.DeleteFunc(u.at, func(_ honeyant.Ino, d dirUse) bool { return time.Since(d.maybe) >= usedFor })
		if len(u.at) >= maxUsed/2 {
			u.at, u.all = nil, time.Now()
		}
	}
	if u.at == nil {
		u.at = map[honeyant.Ino]dirUse{}
	}
	u.at[dir] = dirUse{time.Now(), time.Now()}
}

// leaveToLeader reports whether a rare change in a directory should be sent to the leader. If no
// other machine was seen there for usedFor, the caller takes the lease instead: the grant reveals
// whether others use the directory.
func (u *usedDirs) leaveToLeader(dir honeyant.Ino) bool {
	d := u.at[dir]
	if time.Since(d.seen) >= usedFor {
		return false
	}
	u.at[dir] = dirUse{d.seen, time.Now()}
	return true
}

// has reports whether other machines may be using a directory that op names.
func (u *usedDirs) has(op meta.Op) bool {
	return time.Since(u.all) < usedFor || slices.ContainsFunc(namedBy(op), func(n named) bool {
		return n.name != "" && time.Since(u.at[n.ino].maybe) < usedFor
	})
}
