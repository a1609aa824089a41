//go:build linux && !desk

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestLossesAreShownBeforeTheyAreAcknowledged(t *testing.T) {
	some := api.LossList{Losses: []api.Loss{{Kind: "write", Path: "/a\x1b[2J", Node: "n2", Count: 1, Bytes: 2048, Detail: "why"}, {Kind: "trash", Rest: true, Path: "/mail", Count: 7}}}
	for _, c := range []struct {
		args, says string
		list       api.LossList
		acks       bool
		code       int
	}{
		{args: "losses", says: "No loss is on record."},
		{args: "losses", list: api.LossList{ConflictBytes: 2048}, says: "/.conflicts take 2.0 KiB"},
		{args: "losses", list: some, says: "(n2, 2.0 KiB): why"},
		{args: "losses", list: some, says: "honeyant losses ack\n"},
		{args: "losses ack", list: some, says: "further ones in /mail (7 files", acks: true},
		{args: "losses ack --json", list: some, says: `"write"`, acks: true},
		{args: "losses ack", list: api.LossList{Elsewhere: []string{"n3"}}, says: "held by n3"},
		{args: "losses", list: api.LossList{Unreached: "no leader"}, says: "cannot be read now: no leader", code: command.Unreachable},
		{args: "fsck", says: "nobody has acknowledged: 2"},
	} {
		answers := map[string]any{"losses.ls": c.list, "losses.ack": api.None{}, "fsck": api.FsckReport{OK: true, Losses: 2}}
		called, text, code := converse(t, answers, "", c.args)
		if code != c.code || slices.Contains(called, "losses.ack") != c.acks || !strings.Contains(text, c.says) || strings.Contains(text, "\x1b") || strings.Contains(text, "All is well") {
			t.Errorf("%s: exit code %d after %q:\n%s", c.args, code, called, text)
		}
	}
}

func TestPagesOfLossesMakeOneList(t *testing.T) {
	for _, args := range []string{"losses ack", "losses ack --json"} {
		pages := []api.LossList{
			{Losses: []api.Loss{{Path: "/a"}, {Path: "/b"}}, Seen: api.LossMark{Next: []byte{1}}},
			{Losses: []api.Loss{{Path: "/c"}}, Seen: api.LossMark{Next: []byte{2}}},
			{},
		}
		next := func() (page any) {
			page, pages = pages[0], pages[1:]
			return page
		}
		called, text, code := converse(t, map[string]any{"losses.ls": next, "losses.ack": api.None{}}, "", args)
		if code != 0 || fmt.Sprint(called) != "[losses.ls losses.ack losses.ls losses.ack losses.ls]" || !strings.Contains(text, "/c") || strings.Contains(text, "No loss") {
			t.Errorf("%s: exit code %d after %q:\n%s", args, code, called, text)
		}
		var whole api.LossList
		if err := json.Unmarshal([]byte(text), &whole); strings.HasSuffix(args, "json") && (err != nil || len(whole.Losses) != 3) {
			t.Errorf("%v:\n%s", err, text)
		}
	}
}

func TestLossesNameTheirMachines(t *testing.T) {
	_, text, _ := converse(t, map[string]any{
		"losses.ls": api.LossList{Losses: []api.Loss{{Kind: "write", Path: "/a", Node: "n2"}}, Elsewhere: []string{"n3", "n4"}},
		"status":    api.Status{Nodes: []api.NodeStatus{{ID: "n2", Name: "web"}, {ID: "n3", Name: "mail"}}},
	}, "", "losses")
	if !strings.Contains(text, "/a (n2 (web))") || !strings.Contains(text, "held by n3 (mail), n4.") {
		t.Error(text)
	}
}
