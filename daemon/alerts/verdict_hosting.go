// This file adds sites and services to the headline of status. It says that a machine can fail only
// if all of them would survive that. It names none, since ordinary users read it too.

package alerts

import (
	"fmt"

	"github.com/honeyant/honeyant/api/availability"
)

// counted returns such as "1 site and 2 services", and how many that is.
func (s Spare) counted(of func(availability.Count) int) (text string, n uint64) {
	var parts []string
	sites, services := uint64(of(s.Hosted.Sites)), uint64(of(s.Hosted.Services))
	if sites > 0 {
		parts = append(parts, count(sites, "site"))
	}
	if services > 0 {
		parts = append(parts, count(services, "service"))
	}
	return and(parts), sites + services
}

// kinds lists which of the two the colony has.
func (s Spare) kinds() (kinds []string) {
	if s.Hosted.Sites.Total > 0 {
		kinds = append(kinds, "sites")
	}
	if s.Hosted.Services.Total > 0 {
		kinds = append(kinds, "services")
	}
	return kinds
}

// promise is the headline of a colony in which nothing fails.
func (s Spare) promise() string {
	if open, n := s.counted(func(c availability.Count) int { return c.Down + c.Unknown }); n > 0 {
		return fmt.Sprintf("The colony works, but it is not known whether %s %s available.", open, plural(n, "is", "are"))
	}
	if len(s.kinds()) == 0 || !s.Counted || s.Doubt != "" || s.Machines == 0 {
		return s.text()
	}
	if lone, n := s.counted(func(c availability.Count) int { return c.NoSpare }); n > 0 {
		return fmt.Sprintf("Everything works, and the files would survive the loss of a machine. But %s may not.", lone)
	}
	s.Machines = min(s.Machines, s.Hosted.CanLose)
	return fmt.Sprintf("%s The %s would survive that too.", s.text(), and(s.kinds()))
}

// besides is what a headline about the files adds about sites and services.
func (s Spare) besides(worst Effect) string {
	down, n := s.counted(func(c availability.Count) int { return c.Down })
	open, unknown := s.counted(func(c availability.Count) int { return c.Unknown })
	switch {
	case worst == Failing, len(s.kinds()) == 0:
		return ""
	case n > 0:
		return fmt.Sprintf(" But %s %s down.", down, plural(n, "is", "are"))
	case worst != Weaker:
		return ""
	case unknown > 0:
		return fmt.Sprintf(" It is not known yet whether %s %s available.", open, plural(unknown, "is", "are"))
	}
	return fmt.Sprintf(" All %s are available.", and(s.kinds()))
}
