// This file groups equal problems, so that a person reads each once, with all the machines that
// have it.

package spec

import (
	"fmt"
	"slices"
	"strings"
)

// Notes are problems, each with all machines that have it.
type Notes []Note

// Note is a problem of something, on some machines.
type Note struct {
	About    string
	Machines []string
	Problem
}

// Add ignores nil.
func (all *Notes) Add(about, machine string, p *Problem) {
	if p == nil {
		return
	}
	i := slices.IndexFunc(*all, func(n Note) bool { return n.About == about && n.Problem == *p })
	if i < 0 {
		i, *all = len(*all), append(*all, Note{About: about, Problem: *p})
	}
	if n := &(*all)[i]; !slices.Contains(n.Machines, machine) {
		n.Machines = append(n.Machines, machine)
	}
}

// Sentence leaves out the next step.
func (n Note) Sentence() string {
	return fmt.Sprintf("%s on %s: %s.", n.About, Listed(n.Machines), strings.TrimSuffix(n.Text, "."))
}

// Listed writes a, b and c.
func Listed(names []string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
