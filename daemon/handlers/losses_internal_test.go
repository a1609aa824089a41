package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

func noLosses() *losses { return &losses{book: lossbook.Open(lossbook.Options{FS: vfs.NewMem()})} }

// What only this machine knows comes first, is critical, and is not said twice if the leader has
// noticed, too.
func TestWhatAMachineMissesIsCritical(t *testing.T) {
	mount := func(id string) api.Finding {
		return api.Finding{Key: "mount/" + id, Level: "critical", Effect: "unmounted", Title: "/srv/colony is not mounted on " + id + "."}
	}
	s := api.Status{Health: "ok", Headline: "All is well.", Self: "n2", Nodes: []api.NodeStatus{{ID: "n1", Name: "ada"}, {ID: "n2", Name: "bob"}},
		Findings: []api.Finding{mount("n2"), mount("n1")},
		Missing:  []api.MissingMount{{Path: "/srv/colony", Reason: "somebody has unmounted it", Unmounted: true}}}
	lost := &alerts.Losses{Count: 1, Newest: "/photos/a.jpg", Reason: "no space left"}
	judgeHere(&s, &alerts.Facts{Lost: lost, Held: lost})
	want := []string{
		"Data that programs had written on n2 (bob) are lost. It concerns 1 file, the newest is /photos/a.jpg: no space left. " +
			"List them on that machine: honeyant losses. When you have dealt with them: honeyant losses ack",
		"/srv/colony is not mounted on n2 (bob). /srv/colony: somebody has unmounted it. " +
			"On that machine: honeyant mount /srv/colony, or, if it is not wanted any more, honeyant umount /srv/colony",
		"/srv/colony is not mounted on n1.",
	}
	if s.Health != "critical" || strings.Join(s.Summary, "\n") != strings.Join(want, "\n") {
		t.Errorf("%s:\n%s\nwant:\n%s", s.Health, strings.Join(s.Summary, "\n"), strings.Join(want, "\n"))
	}
	if !strings.HasPrefix(s.Headline, "Data that programs had written on n2 (bob) are lost.") {
		t.Error(s.Headline)
	}
}

type bareMeta struct{ *metatest.Bare }

func (b bareMeta) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return b.Bare.Do(op) }

// A machine loses more files at once than a page has. Each keeps its path on the way to the person.
func TestThousandsOfLossesAreListedAndAcknowledgedByPages(t *testing.T) {
	const n = lossPage + 500
	colony := bareMeta{metatest.NewBare(t, nil)}
	colony.Env.Level = wire.Newest
	lo := noLosses()
	lo.meta, lo.log = colony, slog.New(slog.DiscardHandler)
	lo.holders = func(context.Context) map[honeyant.NodeID]int { return nil }
	machine := noLosses().book
	for i := range n {
		machine.Note(record.Loss{Kind: record.LossWrite, Path: fmt.Sprint("/mail/", i)})
	}
	held, _ := machine.Held()
	for _, l := range held {
		metatest.OK(t, colony, &meta.NoteLosses{Losses: []record.Loss{l}})
	}
	paths := map[string]bool{}
	for last := (api.LossMark{}); len(paths) == 0 || len(last.Next) > 0; {
		page, err := lo.list(t.Context(), last)
		if last = page.Seen; err != nil || len(page.Losses) == 0 || len(page.Losses) > lossPage {
			t.Fatalf("a page of %d: %v", len(page.Losses), err)
		}
		for _, l := range page.Losses {
			paths[l.Path] = true
		}
		if _, err := lo.acknowledge(t.Context(), page.Seen); err != nil {
			t.Fatal(err)
		}
		if left, err := lo.count(t.Context()); err != nil || left != uint64(n-len(paths)) {
			t.Fatalf("%d paths were listed, and %d losses are left: %v", len(paths), left, err)
		}
	}
	if len(paths) != n {
		t.Errorf("%d paths of %d", len(paths), n)
	}
}

func TestLossesThatAnotherMachineHoldsAreNamedAndCounted(t *testing.T) {
	colony := bareMeta{metatest.NewBare(t, nil)}
	colony.Env.Level = wire.Newest
	lo := noLosses()
	lo.self, lo.meta, lo.log = 1, colony, slog.New(slog.DiscardHandler)
	lo.holders = func(context.Context) map[honeyant.NodeID]int { return map[honeyant.NodeID]int{4: 2} }
	if list, err := lo.list(t.Context(), api.LossMark{}); err != nil || len(list.Losses) > 0 || fmt.Sprint(list.Elsewhere) != "[n4]" {
		t.Errorf("%+v, %v", list, err)
	}
	if n, err := lo.count(t.Context()); err != nil || n != 2 {
		t.Errorf("%d losses, %v", n, err)
	}
}
