// This file defines which ports of a service are open to other machines. A definition that names
// none opens none, whichever release has stored it.

package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxOpenPorts keeps a definition and its firewall rules small.
const maxOpenPorts = 100

// PortAccess is PortOpened after a bare --open-port. Any other value means closed.
type PortAccess string

// PortOpened leaves all ports as the program or its Compose file has them.
const PortOpened PortAccess = "open"

// PortClosed means the same as no value. It is stored because a runner of 0.8.0 closes a port only
// when it reads this word.
const PortClosed PortAccess = "closed"

// PortRange has both its ends.
type PortRange struct{ First, Last uint16 }

// ParsePortRange reads "25" or "10000-10100".
func ParsePortRange(text string) (_ PortRange, ok bool) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, badFirst := strconv.ParseUint(from, 10, 16)
	last, badLast := strconv.ParseUint(to, 10, 16)
	return PortRange{uint16(first), uint16(last)}, badFirst == nil && badLast == nil && 0 < first && first <= last
}

// String is the inverse of ParsePortRange.
func (r PortRange) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprint(r.First, "-", r.Last)
}

// PortList has numbers and ranges, each for both TCP and UDP.
type PortList []string

// ParsePortList reads the value of --open-port.
func ParsePortList(text string) (PortList, error) {
	var ranges []PortRange
	for word := range strings.SplitSeq(text, ",") {
		r, ok := ParsePortRange(strings.TrimSpace(word))
		if !ok {
			return nil, fmt.Errorf("%q is no port; write numbers from 1 to 65535, such as 25,465,10000-10100", word)
		}
		ranges = append(ranges, r)
	}
	list := JoinPorts(ranges)
	if len(list) > maxOpenPorts {
		return nil, fmt.Errorf("that is more than %d ports; write ranges, such as 10000-10100", maxOpenPorts)
	}
	return list, nil
}

// JoinPorts sorts ranges, and merges those that overlap or touch.
func JoinPorts(ranges []PortRange) (list PortList) {
	var joined []PortRange
	for _, r := range slices.SortedFunc(slices.Values(ranges), func(a, b PortRange) int { return cmp.Compare(a.First, b.First) }) {
		last := len(joined) - 1
		if last >= 0 && int(r.First) <= int(joined[last].Last)+1 {
			joined[last].Last = max(joined[last].Last, r.Last)
			continue
		}
		joined = append(joined, r)
	}
	for _, r := range joined {
		list = append(list, r.String())
	}
	return list
}

// Ranges leaves out what it cannot read.
func (l PortList) Ranges() (all []PortRange) {
	for _, word := range l {
		if r, ok := ParsePortRange(word); ok {
			all = append(all, r)
		}
	}
	return all
}

// String is the inverse of ParsePortList.
func (l PortList) String() string { return strings.Join(l, ",") }

// Opening is what --open-port has opened. The zero value opens nothing.
type Opening struct {
	All   bool
	Ports PortList
}

// Covers reports whether a whole range is open.
func (o Opening) Covers(r PortRange) bool {
	return o.All || slices.ContainsFunc(o.Ports.Ranges(), func(open PortRange) bool { return open.First <= r.First && r.Last <= open.Last })
}

// Has reports whether a port is open.
func (o Opening) Has(port int) bool { return o.Covers(PortRange{uint16(port), uint16(port)}) }

// Flag returns the flag that makes this opening, or "".
func (o Opening) Flag() string {
	switch {
	case o.All:
		return "--open-port"
	case len(o.Ports) > 0:
		return "--open-port=" + o.Ports.String()
	}
	return ""
}

// With returns an opening that has more ports.
func (o Opening) With(more PortList) Opening {
	o.Ports = JoinPorts(slices.Concat(o.Ports.Ranges(), more.Ranges()))
	return o
}

// Opening returns what is open of the service.
func (s Service) Opening() Opening { return Opening{s.PortAccess == PortOpened, s.OpenPorts} }

// Opening returns what is open of the application.
func (s AppSpec) Opening() Opening { return Opening{s.PortAccess == PortOpened, s.OpenPorts} }
