//go:build linux && !desk

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestOnlyANamedWaitingFileIsGivenUp(t *testing.T) {
	answers := map[string]any{
		"fsck":         api.FsckReport{Waiting: []api.WaitingFile{{Path: "/db", Reason: "no answer from n2"}}},
		"fsck.release": api.Released{Path: "/db", Lost: true},
	}
	for _, c := range []struct {
		args, typed, says string
		releases          bool
		code              int
	}{
		{args: "fsck", says: "waiting: /db (no answer from n2)", code: command.Unreachable},
		{args: "fsck --give-up --yes", code: command.Failed},
		{args: "fsck /db --yes", code: command.Refused},
		{args: "fsck --give-up /db", typed: "n\n", code: command.Refused},
		{args: "fsck --give-up /db", typed: "yes\n", says: "may lack its last second;", releases: true},
	} {
		called, text, code := converse(t, answers, c.typed, c.args)
		if code != c.code || slices.Contains(called, "fsck.release") != c.releases || !strings.Contains(text, c.says) {
			t.Errorf("%+v: exit code %d, called %v, printed %q", c, code, called, text)
		}
	}
}
