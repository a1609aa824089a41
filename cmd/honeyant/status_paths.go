package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/admin"
)

// showPaths prints how the machines behind NAT reach the others, if there are any.
func showPaths(w io.Writer, paths []admin.PathStatus) {
	for i, p := range paths {
		label := ""
		if i == 0 {
			fmt.Fprintln(w)
			label = "paths"
		}
		switch p.Kind {
		case "outbound":
			line(w, label, "%s and %s: direct, opened by %s", p.From, p.To, p.From)
		case "relay":
			line(w, label, "%s and %s: relayed by %s", p.From, p.To, strings.Join(p.Via, " or "))
		default:
			line(w, label, "%s and %s: no path", p.From, p.To)
		}
	}
}
