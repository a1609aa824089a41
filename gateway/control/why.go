package control

import (
	"cmp"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// Why says in one line what an entry waits for, since when, and how long it may: "waiting for
// origin body, idle 42 s, limit 60 s".
func Why(e inflight.Entry) string {
	if e.Done != nil {
		text := cmp.Or(e.Done.Text, "complete")
		line := fmt.Sprintf("ended: %s (status %d)", text, e.Done.Status)
		if e.Done.Code != "" {
			line += ", " + e.Done.Code
		}
		return line
	}
	line := fmt.Sprintf("%s, idle %s", e.Phase.Words(), Seconds(e.IdleSeconds))
	if e.Deadline == nil {
		return line + ", no limit set"
	}
	return line + ", limit " + Seconds(e.Deadline.LimitSeconds)
}

// Explain tells all that is known of an entry, a line each, the answer to "why does it not go on"
// first.
func Explain(e inflight.Entry) []string {
	lines := []string{Why(e)}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if e.Deadline != nil {
		limit, when := inflight.Describe(inflight.Name(e.Deadline.Name)), "when %s (%s) runs out"
		if limit.IsRate() {
			when = "unless it gets faster: %s (%s)"
		}
		add("ends by itself in %s, "+when, Seconds(e.Deadline.LeftSeconds), limit.Name, limit.Text)
	}
	if e.Kind == inflight.Request {
		add("request: %s %s%s over %s", e.Method, e.Host, e.Path, e.Proto)
	} else {
		add("connection of the %s's side", e.Side)
	}
	for _, pair := range [][2]string{{"client", e.Client}, {"origin", e.Origin}, {"route", e.Route}, {"content type", e.Type}} {
		if pair[1] != "" {
			add("%s: %s", pair[0], pair[1])
		}
	}
	add("age %s, in this phase for %s, last progress %s ago", Seconds(e.AgeSeconds), Seconds(e.PhaseSeconds), Seconds(e.IdleSeconds))
	size := "length not announced"
	if e.SizeBytes >= 0 {
		size = "of " + human.Size(e.SizeBytes)
	}
	if e.Kind == inflight.Request {
		add("received %s, sent %s %s, %s/s", human.Size(e.InBytes), human.Size(e.OutBytes), size, human.Size(int64(e.Rate)))
	} else {
		add("received %s, sent %s", human.Size(e.InBytes), human.Size(e.OutBytes))
	}
	if e.Done != nil {
		if entry, ok := logcode.Find(e.Done.Code); ok {
			add("%s: %s %s", entry.ID, entry.Meaning, entry.Do)
		}
	} else {
		add("to end it now: honeyant gateway kill %s", e.ID)
	}
	return lines
}

// Seconds is a time as people read it.
func Seconds(s float64) string { return human.About(time.Duration(s * float64(time.Second))) }
