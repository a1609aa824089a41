package main

import (
	"fmt"
	"io"

	"github.com/honeyant/honeyant/admin"
)

// showPaths prints how the machines behind NAT reach the others, if there are any.
func showPaths(w io.Writer, s *admin.Status) {
	names := namesOf(s.Nodes)
	for i, p := range s.Paths {
		from, to := names.of(p.From), names.of(p.To)
		label := ""
		if i == 0 {
			fmt.Fprintln(w)
			label = "paths"
		}
		switch p.Kind {
		case "outbound":
			line(w, label, "%s and %s: direct, opened by %s", from, to, from)
		case "relay":
			line(w, label, "%s and %s: relayed by %s", from, to, names.join(p.Via, " or "))
		default:
			line(w, label, "%s and %s: no path", from, to)
		}
	}
}
