//go:build linux && !desk

package main

import (
	"fmt"
	"io"
	"math"
	"time"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/human"
)

// showFar prints the lag of the far copies. It rounds up, since the lag is a promise.
func showFar(w io.Writer, places []admin.FarStatus) {
	for _, f := range places {
		lag := "cannot restore yet"
		if f.LagSeconds != nil {
			lag = fmt.Sprintf("%.0f s behind (as of %s)", math.Ceil(*f.LagSeconds), f.AsOf.Local().Format("2 January 15:04:05"))
		}
		bytes := "counting what is left to copy"
		if f.Counted {
			bytes = human.Size(f.LagBytes) + " to copy"
		}
		line(w, "far", "%s %s: %s, %s", f.Kind, command.Clean(f.Name), lag, bytes)
		if f.Partial {
			line(w, "", "a policy has changed since then; the files that it adds cannot be restored yet")
		}
		if f.PastPoints > 0 {
			line(w, "", "reaches back to %s; honeyant backup keep lists the times", f.PastFrom.Local().Format(time.DateTime))
		} else if f.LagSeconds != nil {
			line(w, "", "has no past, so it follows every deletion; see honeyant backup keep")
		}
		if f.Problem != "" {
			line(w, "", "stuck: %s", command.Clean(f.Problem))
		}
	}
}
