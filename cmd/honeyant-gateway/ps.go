package main

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/inflight"
)

func newPs(o *options) *cobra.Command {
	var sort string
	var filter struct{ phase, origin, route, side, older, idle string }
	var connections, all bool
	c := &cobra.Command{
		Use: "ps", Short: "List active requests with phase, wait and deadline", Args: cobra.NoArgs,
		Long:    "Lists the active requests of all gateway processes, including draining ones. `why ID` explains one request.",
		Example: "  honeyant gateway ps --sort idle\n  honeyant gateway ps --phase origin-read --older 30s\n  honeyant gateway ps --connections --side origin --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			compare, ok := orders()[sort]
			if !ok {
				return command.Usagef("--sort %s: one of %s", sort, strings.Join(orderNames(), ", "))
			}
			query := url.Values{}
			for key, value := range map[string]string{"phase": filter.phase, "origin": filter.origin, "route": filter.route, "side": filter.side} {
				if value != "" {
					query.Set(key, value)
				}
			}
			if filter.phase != "" && !slices.Contains(inflight.Phases(), inflight.Phase(filter.phase)) {
				return command.Usagef("--phase %s: one of %s", filter.phase, phaseNames())
			}
			for flag, text := range map[string]string{"older": filter.older, "idle": filter.idle} {
				if text == "" {
					continue
				}
				d, err := config.ParseDuration(text)
				if err != nil || d < 0 {
					return command.Usagef("--%s %s is not a time; write 30s", flag, text)
				}
				query.Set(flag, d.String())
			}
			if !all {
				query.Set("kind", string(inflight.Request))
				if connections {
					query.Set("kind", string(inflight.Connection))
				}
			}
			return showRows(cmd.Context(), o, query, compare)
		},
	}
	f := c.Flags()
	f.StringVar(&sort, "sort", "age", "by "+strings.Join(orderNames(), ", "))
	f.StringVar(&filter.phase, "phase", "", "filter by phase: "+phaseNames())
	f.StringVar(&filter.origin, "origin", "", "filter by origin")
	f.StringVar(&filter.route, "route", "", "filter by route")
	f.StringVar(&filter.side, "side", "", "filter by side: client or origin (with --connections)")
	f.StringVar(&filter.older, "older", "", "minimum age, such as 30s")
	f.StringVar(&filter.idle, "idle", "", "minimum time without progress")
	f.BoolVar(&connections, "connections", false, "list connections instead of requests")
	f.BoolVar(&all, "all", false, "both")
	return c
}

func showRows(ctx context.Context, o *options, query url.Values, compare func(a, b control.Row) int) error {
	rows, err := o.client().Entries(ctx, query)
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows, compare)
	if o.json {
		if rows == nil {
			rows = []control.Row{}
		}
		return command.PrintJSON(os.Stdout, rows)
	}
	var lines [][]string
	for _, r := range rows {
		limit, left := "-", "-"
		if r.Deadline != nil {
			limit, left = control.Seconds(r.Deadline.LimitSeconds), control.Seconds(r.Deadline.LeftSeconds)
		}
		what := strings.TrimSpace(r.Method + " " + r.Host + r.Path)
		if r.Kind == inflight.Connection {
			what = string(r.Side) + " connection"
		}
		pid := fmt.Sprint(r.PID)
		if r.State != control.Serving {
			pid += " (" + r.State + ")"
		}
		lines = append(lines, []string{r.ID.String(), control.Seconds(r.AgeSeconds), string(r.Phase), control.Seconds(r.IdleSeconds), limit, left,
			human.Size(r.InBytes), human.Size(r.OutBytes), r.Client, r.Origin, r.Route, pid, what})
	}
	command.PrintWideTable(os.Stdout, []string{"id", "age", "phase", "idle", "limit", "left", "in", "out", "client", "origin", "route", "pid", "what"}, lines,
		"pid", "route", "client", "origin", "in", "limit")
	return nil
}

func orders() map[string]func(a, b control.Row) int {
	by := func(of func(control.Row) float64) func(a, b control.Row) int {
		return func(a, b control.Row) int { return cmp.Or(cmp.Compare(of(b), of(a)), cmp.Compare(a.ID, b.ID)) }
	}
	return map[string]func(a, b control.Row) int{
		"age":   by(func(r control.Row) float64 { return r.AgeSeconds }),
		"idle":  by(func(r control.Row) float64 { return r.IdleSeconds }),
		"bytes": by(func(r control.Row) float64 { return float64(r.InBytes + r.OutBytes) }),
		"rate":  by(func(r control.Row) float64 { return r.Rate }),
		"id":    func(a, b control.Row) int { return cmp.Compare(a.ID, b.ID) },
		"left": func(a, b control.Row) int {
			left := func(r control.Row) float64 {
				if r.Deadline == nil {
					return 1e18
				}
				return r.Deadline.LeftSeconds
			}
			return cmp.Or(cmp.Compare(left(a), left(b)), cmp.Compare(a.ID, b.ID))
		},
		"origin": func(a, b control.Row) int { return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.ID, b.ID)) },
		"phase":  func(a, b control.Row) int { return cmp.Or(cmp.Compare(a.Phase, b.Phase), cmp.Compare(a.ID, b.ID)) },
	}
}

func orderNames() []string {
	return []string{"age", "idle", "bytes", "rate", "left", "origin", "phase", "id"}
}

func phaseNames() string {
	var names []string
	for _, p := range inflight.Phases() {
		names = append(names, string(p))
	}
	return strings.Join(names, ", ")
}
