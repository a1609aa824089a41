// This file defines the copies of an application that runs on several machines at once. Its
// directory has no owner. A machine runs one copy, or two while a release replaces another.

package spec

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
)

// CopyCount is how many machines run an application. With 0, it is a service like any other.
type CopyCount int

const (
	// OnEachMachine asks for a copy on each machine that can run one.
	OnEachMachine CopyCount = -1
	// MostCopies is the highest number that can be asked for.
	MostCopies = 100
)

// ParseCopyCount reads the value of --copies.
func ParseCopyCount(text string) (CopyCount, error) {
	n, err := strconv.Atoi(text)
	switch {
	case text == "all":
		return OnEachMachine, nil
	case text == "off":
		return 0, nil
	case err != nil || n < 1 || n > MostCopies:
		return 0, fmt.Errorf("--copies %q: write a number from 1 to %d, all for one on each machine, or off", text, MostCopies)
	}
	return CopyCount(n), nil
}

// String is the reverse of ParseCopyCount.
func (n CopyCount) String() string {
	switch n {
	case OnEachMachine:
		return "all"
	case 0:
		return "off"
	}
	return strconv.Itoa(int(n))
}

// InCopies reports whether the release serves in copies. Its migration does not.
func (r Release) InCopies() bool { return r.Copies != 0 && !r.Paused }

// CopiesDir returns where a machine keeps the files of the releases that run in copies.
func CopiesDir(nodeDir string) string { return filepath.Join(nodeDir, "copies") }

// CopyState is how far a copy has come.
type CopyState string

// The states of a copy.
const (
	CopySpare    CopyState = "spare"    // its machine could run it, but need not
	CopyCramped  CopyState = "cramped"  // it waits for the memory of the copy that it replaces
	CopyStarting CopyState = "starting" // it does not answer at its port yet
	CopyReady    CopyState = "ready"    // it answers, but its release gets no visitors
	CopyServing  CopyState = "serving"
	CopyStopping CopyState = "stopping" // it finishes its requests
	CopyFailing  CopyState = "failing"  // it has ended ManyCrashes times in a row
	CopySilent   CopyState = "silent"   // its machine is not heard, so it is about to be killed
)

// Copy is one release of an application on one machine.
type Copy struct {
	Node    string    `json:"node"`
	Machine string    `json:"machine"` // the name of that node
	Release Release   `json:"release"`
	State   CopyState `json:"state"`
	Exits   int       `json:"exits,omitempty"`   // in a row
	Failure string    `json:"failure,omitempty"` // the cause of the last one
	Memory  int64     `json:"memory_bytes,omitempty"`
}

// Answers reports whether the copy takes connections.
func (c Copy) Answers() bool { return c.State == CopyReady || c.State == CopyServing }

// Copies is what the leader knows of an application's copies.
type Copies struct {
	// Live is the release of the definition. It is zero if that has no copies any more.
	Live Release `json:"live,omitzero"`
	// Served gets the visitors. It is the release before while Live is on trial, or zero.
	Served Release `json:"served,omitzero"`
	All    []Copy  `json:"all"`
}

// Of returns the copies of a release.
func (c *Copies) Of(r Release) []Copy {
	return slices.DeleteFunc(slices.Clone(c.All), func(one Copy) bool { return one.Release != r })
}

// Serving names the machines whose copies get visitors.
func (c *Copies) Serving() (names []string) {
	for _, one := range c.All {
		if one.State == CopyServing {
			names = append(names, one.Machine)
		}
	}
	return names
}
