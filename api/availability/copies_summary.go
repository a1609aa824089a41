// This file says where the copies of an application serve, for commands and the dashboard alike.
// It quotes no machine's report.

package availability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

// CopySummary is what lists show of an application in copies.
type CopySummary struct {
	Asked   spec.CopyCount `json:"asked"`
	Release int            `json:"release"`           // that gets the visitors
	Serving []string       `json:"serving"`           // the names of machines
	Spare   []string       `json:"spare,omitempty"`   // of those that could start one
	Exiting []string       `json:"exiting,omitempty"` // of those whose copy keeps exiting
	// Text is such as "2 of 3 copies serve on a, b; starting on c".
	Text string `json:"text"`
	// InFlux means that Text tells of copies that neither serve nor are spare.
	InFlux bool `json:"-"`
}

// SumUpCopies returns nil for a service that has no copies.
func SumUpCopies(c *spec.Copies) *CopySummary {
	if c == nil {
		return nil
	}
	r := cmp.Or(c.Served, c.Live)
	s := &CopySummary{Asked: r.Copies, Release: r.Number, Serving: []string{}}
	if c.Live != (spec.Release{}) { // else a pause or a removal has closed the gates
		s.Serving = append(s.Serving, c.Serving()...)
	}
	parts := []string{s.Count() + " serve on " + strings.Join(s.Serving, ", ")}
	switch len(s.Serving) {
	case 0:
		parts[0] = "no copy serves"
	case 1:
		parts[0] = s.Count() + " serves on " + s.Serving[0]
	}
	var order []string
	machines := map[string][]string{}
	for _, one := range c.All {
		words := copyWords(c, one)
		if words != "" && machines[words] == nil {
			order = append(order, words)
		}
		machines[words] = append(machines[words], one.Machine)
		s.InFlux = s.InFlux || words != "" && words != spareWords
	}
	slices.Sort(order)
	for _, words := range order {
		parts = append(parts, words+" "+strings.Join(machines[words], ", "))
	}
	s.Spare, s.Exiting, s.Text = machines[spareWords], machines[exitWords], strings.Join(parts, "; ")
	return s
}

// Count is such as "3 copies", or "2 of 3 copies" if fewer serve than were asked for.
func (s *CopySummary) Count() string {
	n, asked := len(s.Serving), int(s.Asked)
	noun := "copies"
	if max(n, asked) == 1 {
		noun = "copy"
	}
	if n < asked {
		return fmt.Sprintf("%d of %d %s", n, asked, noun)
	}
	return fmt.Sprint(n, " ", noun)
}

const (
	spareWords = "spare:"
	exitWords  = "keeps exiting on"
)

// copyWords precede the machine of a copy. They are empty if it needs no mention.
func copyWords(c *spec.Copies, one spec.Copy) string {
	current := one.Release == cmp.Or(c.Served, c.Live)
	switch {
	case c.Live == (spec.Release{}) && one.State != spec.CopySpare:
		return "stopping on"
	case one.State == spec.CopySpare && current && c.Live != (spec.Release{}) && !runsAnother(c, one):
		return spareWords
	case one.State == spec.CopySpare:
		return ""
	case one.State == spec.CopySilent && current:
		return "no report from"
	case one.State == spec.CopySilent:
		return ""
	case !current && one.Release == c.Live && c.Live.Number == c.Served.Number:
		return "a restart is on trial on"
	case !current && one.Release == c.Live:
		return fmt.Sprintf("release %d is on trial on", c.Live.Number)
	case !current:
		return fmt.Sprintf("release %d stops on", one.Release.Number)
	case keepsExiting(one):
		return exitWords
	case one.State == spec.CopyServing:
		return ""
	case one.State == spec.CopyCramped:
		return "waits for memory on"
	case one.State == spec.CopyStopping:
		return "stopping on"
	}
	return "starting on"
}
