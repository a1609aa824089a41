//go:build linux && !desk

package main

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestWhenOfARestore(t *testing.T) {
	now := time.Date(2026, 12, 18, 9, 30, 0, 0, time.Local)
	midnight := time.Date(2026, 12, 18, 0, 0, 0, 0, time.Local)
	for text, c := range map[string]struct {
		path, name string
		before     time.Time
	}{
		"/srv/colony/d@yesterday":        {"/srv/colony/d", "yesterday", midnight.Add(dayEnds)},
		"/srv/colony/d/@2026-12-17":      {"/srv/colony/d", "2026-12-17", midnight.Add(dayEnds)},
		"/srv/colony/d@2026-12-17T15:00": {"/srv/colony/d", "2026-12-17T15:00", midnight.Add(-9 * time.Hour)},
		"/srv/colony/d@17.12.2026":       {"/srv/colony/d", "17.12.2026", midnight.Add(dayEnds)},
		"/srv/colony/d@2h":               {"/srv/colony/d", "2h", now.Add(-2 * time.Hour)},
		"/srv/colony/d@3d":               {"/srv/colony/d", "3d", now.AddDate(0, 0, -3)},
		"/srv/colony/d@daily-2026-12-18": {"/srv/colony/d", "daily-2026-12-18", time.Time{}},
		"/srv/me@home/f@before-upgrade":  {"/srv/me@home/f", "before-upgrade", time.Time{}},
	} {
		w, err := parseWanted(text, now)
		if err != nil || w.Path != c.path || w.Name != c.name || !w.Before.Equal(c.before) {
			t.Errorf("%s: %+v, %v", text, w, err)
		}
	}
	for _, text := range []string{"/srv/colony/d", "/srv/colony/d@", "/srv/colony/d@3/4/2026"} {
		if _, err := parseWanted(text, now); program().ExitCode(err) != command.Refused {
			t.Errorf("%s: %v", text, err)
		}
	}
}
