package kernelcache

import (
	"math"

	"github.com/honeyant/honeyant"
)

// A program waits while the names of a directory are verified, and each name without a lease costs
// a request to the leader. So one listing verifies them together.
//
// A listing has each entry as it was at some time during the listing, which is all that a lookup
// tells too. But it shows that a name is missing only once it has reached its end.

const (
	// From leastListed names without a lease on, a listing is cheaper than their lookups.
	leastListed = 3
	// A lookup costs about as much as entriesPerName entries of a listing.
	entriesPerName = 64
	// mostEntries bounds a listing, which helps nobody once the names have run out.
	mostEntries = 16 << 10
	// sampleEntries are enough to estimate a directory's size. The first request brings that many.
	sampleEntries = 128
)

// listUnleased returns what the names without a lease lead to, or 0 for a missing one. It leaves
// out those of which a listing has not told.
func (c *catalog) listUnleased(do Do, dir honeyant.Ino, names map[string]*cachedName) map[string]honeyant.Ino {
	if len(names) < c.listFrom {
		return nil
	}
	wanted := map[string]honeyant.Ino{}
	for name, n := range names {
		listed := name != honeyant.SnapshotDir && name != honeyant.TrashDir // listings hide them
		if listed && n.ends.Age() < 0 && do(Action{Op: CheckLease, Ino: dir, Name: name, Child: n.ino}) != nil {
			wanted[name] = 0
		}
	}
	if len(wanted) < c.listFrom {
		return nil
	}
	most := float64(min(len(wanted)*entriesPerName, mostEntries))
	found := map[string]honeyant.Ino{}
	entries := 0
	whole := true
	err := do(Action{Op: ListNames, Ino: dir, Emit: func(name string, ino honeyant.Ino, cookie uint64) bool {
		if _, ok := wanted[name]; ok {
			found[name] = ino
			wanted[name] = ino
		}
		entries++
		// Cookies are spread evenly over 63 bits.
		whole = entries < sampleEntries || float64(entries)*math.Exp2(63)/float64(cookie) <= most
		return whole
	}})
	if err == nil && whole || !c.does(doubtPartialListings) {
		return wanted
	}
	return found
}

// checkName is the action CheckName, but asks the leader nothing that a listing has told.
func (c *catalog) checkName(do Do, name Name, child honeyant.Ino, listed map[string]honeyant.Ino) error {
	a := Action{Op: CheckName, Ino: name.Dir, Name: name.Name, Child: child}
	switch ino, told := listed[name.Name]; {
	case !told:
	case ino != child:
		return ErrChanged
	case c.does(doubtUnleasedListings):
		a.Op = CheckLease
	default:
		return nil
	}
	return do(a)
}
