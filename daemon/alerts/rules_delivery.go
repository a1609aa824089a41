package alerts

// Whoever has set up a channel takes silence for good news. A channel that fails cannot say so
// itself, so status does. It leaves out the error, since ordinary users may read status.

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// undelivered returns a finding for each channel whose last attempt failed.
func undelivered(posts map[string]Post, now time.Time) (found []Finding) {
	for _, name := range slices.Sorted(maps.Keys(posts)) {
		p := posts[name]
		if p.Fault == "" {
			continue
		}
		title := fmt.Sprintf("Alerts do not arrive by %s.", name)
		if name == pingWay {
			title = "The outside monitor cannot be reached."
		}
		found = append(found, Finding{Key: "undelivered/" + name, Level: Warning, Shown: true, Since: p.Since, Title: title,
			Cause: fmt.Sprintf("All attempts since %s %s have failed.", clock(p.Since, now), p.Since.Format("MST")), Do: "See the error: honeyant alerts"})
	}
	return found
}
