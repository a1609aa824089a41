//go:build linux && !desk

// A colony may have many applications, and status must stay short.
//
// Invariant: each has one line, and those that need a person come first.

package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting/availability"
)

// statusApps is how many applications status lists.
const statusApps = 10

func showAppLines(w io.Writer, all availability.Overview) {
	shown := all.Shown[:min(len(all.Shown), statusApps)]
	for _, a := range shown {
		text := fmt.Sprintf("%s: %s, release %d on %s", a.Name, a.State, a.Live, cmp.Or(strings.Join(a.Machines, ", "), "no machine"))
		for _, j := range a.Jobs {
			if run := j.Trouble(); run != nil {
				text += fmt.Sprintf("; job %s %s", j.Name, run.Result)
			}
		}
		if v := all.Verdicts[a.Name]; v != nil {
			text += ". " + v.Text
		}
		line(w, "app", "%s", command.Clean(text))
	}
	if more := len(all.Shown) + all.More - len(shown); more > 0 {
		line(w, "", "and %d more (honeyant app ls)", more)
	}
}
