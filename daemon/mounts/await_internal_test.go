package mounts

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// A daemon counts as started when its mounts are there, or when waiting for them does not help.
func TestAwaitReady(t *testing.T) {
	unreachable := honeyant.E("x", honeyant.Unavailable, "", nil)
	for _, tc := range []struct {
		name   string
		wanted map[string]*wantedMount
		back   time.Duration // when all is mounted and a leader known
		took   time.Duration
		last   string
	}{
		{name: "nothing to mount", took: 0, last: "Serving"},
		{name: "nothing to mount, and no leader", back: time.Hour, took: mountPatience, last: "Started, but no metadata leader answers yet; see honeyant status"},
		{name: "the others start later", wanted: map[string]*wantedMount{"/a": {fault: unreachable}}, back: 40 * time.Second, took: 40 * time.Second, last: "Serving"},
		{name: "no quorum", wanted: map[string]*wantedMount{"/a": {fault: unreachable}, "/b": {taken: true}}, back: time.Hour, took: colonyPatience,
			last: "Started, but not mounted yet: /a; see honeyant status"},
		{name: "no directory", wanted: map[string]*wantedMount{"/a": {fault: errors.New("no directory")}}, back: time.Hour, took: mountPatience,
			last: "Started, but not mounted yet: /a; see honeyant status"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, m := time.Now(), &Table{wanted: tc.wanted}
				back := func() bool { return time.Since(began) >= tc.back }
				var said []string
				awaitReady(t.Context(), nil, func() ([]string, bool) {
					if back() {
						return nil, false
					}
					return m.awaited()
				}, back, func(text string) { said = append(said, text) })
				if took := time.Since(began); took < tc.took || took > tc.took+awaitPace || said[len(said)-1] != tc.last || len(slices.Compact(said)) > 2 {
					t.Errorf("took %v, want %v; said %s", took, tc.took, strings.Join(said, " | "))
				}
			})
		})
	}
}
