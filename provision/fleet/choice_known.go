// This file tells whether a name that no person has typed may choose a colony.

package fleet

import "slices"

// Knows reports whether this machine remembers a colony under the name of one of its machines.
func Knows(o Options, machine string) bool {
	r, err := recall(o.Remember)
	return err == nil && slices.ContainsFunc(r.colonies(), func(c knownColony) bool { return c.loginOf(machine) != "" })
}
