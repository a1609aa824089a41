package report_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/report"
	"github.com/honeyant/honeyant/internal/webui"
)

// disturb marks the results whose names begin with one of the prefixes.
func disturb(runs []*bench.Run, prefixes ...string) []*bench.Run {
	for _, run := range runs {
		for i := range run.Results {
			if r := &run.Results[i]; slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(r.Name, p) }) {
				r.Tainted, r.Why = true, []string{"<b>make</b> used 90 %"}
			}
		}
	}
	return runs
}

func TestNoVerdictFromDisturbedFigures(t *testing.T) {
	r := build(t, disturb(invented(), "cpu", "disk", "net", "tls", "mem", "compile", "spawn")) // a codec is left
	if len(r.Verdicts) != 0 || len(r.Warnings) != 5 || r.Cards[0].Verdict != "" || !strings.Contains(r.Cards[0].Figures[0].Spread, "disturbed") {
		t.Errorf("verdicts %q, warnings %q, card %+v", r.Verdicts, r.Warnings, r.Cards[0])
	}
	if slices.ContainsFunc(r.Charts, func(c report.Chart) bool {
		return strings.HasPrefix(c.ID, "rank-") || strings.Contains(c.Note, "slowest link is")
	}) {
		t.Error("a chart names a winner or a loser")
	}
	text := page(t, r)
	keep(t, "disturbed.html", text)
	const warning = "web1: no verdict for files and builds, because the measurements were disturbed (&lt;b&gt;make&lt;/b&gt; used 90 %)"
	if top, _, _ := strings.Cut(text, "<h2>"); !strings.Contains(top, warning) {
		t.Errorf("the first screen has no warning: %s", top[strings.Index(top, "<h1>"):])
	}
	var md bytes.Buffer
	if err := r.WriteMarkdown(&md); err != nil || !strings.Contains(md.String(), "no verdict for files and builds") {
		t.Errorf("Markdown has no warning: %v", err)
	}
}

func TestOneDisturbedFigureWithholdsOnlyItsUse(t *testing.T) {
	r := build(t, disturb(invented()[:1], "disk.fsync"))
	if len(r.Verdicts) != 1 || !strings.Contains(r.Verdicts[0], ": slow for builds.") || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "no verdict for files,") {
		t.Errorf("%q, %q", r.Verdicts, r.Warnings)
	}
}

func TestAnEarlierCalmRunGivesTheVerdict(t *testing.T) {
	calm, busy := invented()[0], disturb(invented()[:1], "")[0]
	busy.Began = busy.Began.AddDate(0, 0, 1)
	for i := range busy.Results {
		busy.Results[i].Median /= 10
	}
	if r := build(t, []*bench.Run{calm, busy}); len(r.Warnings) != 0 || !slices.Equal(r.Verdicts, build(t, []*bench.Run{calm}).Verdicts) {
		t.Errorf("%q, %q", r.Verdicts, r.Warnings)
	}
}

func TestColoursAreTheDashboards(t *testing.T) {
	text, found := page(t, build(t, nil)), 0
	for line := range strings.Lines(webui.Page()) {
		if colours, _, ok := strings.Cut(strings.TrimSpace(line), " --track:"); ok {
			if found++; !strings.Contains(text, colours) {
				t.Errorf("the report lacks %s", colours)
			}
		}
	}
	if found != 2 {
		t.Errorf("%d palettes, want a light and a dark one", found)
	}
}
