package remote

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func TestLastWordsEndWithTheLastCrash(t *testing.T) {
	for all, want := range map[string]string{
		"start|listening|slow": "listening|slow",
		"start|typo|web exited with code 1|start|web exited with code 137": "typo|web exited with code 1",
		"it exited with code 2|start":                                      "it exited with code 2",
	} {
		var log Log
		for text := range strings.SplitSeq(all, "|") {
			log.Lines = append(log.Lines, Line{Text: text})
		}
		var got []string
		for _, line := range log.LastWords(2) {
			got = append(got, line.Text)
		}
		if strings.Join(got, "|") != want {
			t.Errorf("of %q: %q", all, got)
		}
	}
}

func TestWordsAreOnlyThoseOfTheRelease(t *testing.T) {
	const colony = "honeyant: /srv/colony/apps/shop: "
	var log Log
	for _, text := range []string{
		"a|" + colony + "starting release 1", "a|no gems", "a|" + colony + "the command exited with code 23",
		"b|" + colony + "starting release 2", "b|Listening on 9292", "a|no gems", "b|" + colony + "stopped",
		"b|" + colony + "starting release 21", "b|another", "b|web exited with code 1",
	} {
		machine, text, _ := strings.Cut(text, "|")
		log.Lines = append(log.Lines, Line{Machine: machine, Text: text})
	}
	got := log.WordsOf(&spec.ReleaseRecord{App: "shop", Number: 2}, time.Time{}, 40)
	if len(got) != 1 || got[0].Text != "Listening on 9292" {
		t.Errorf("%+v", got)
	}
}

func TestAnErrorOfEachProbeIsShownOnce(t *testing.T) {
	var log Log
	for text := range strings.SplitSeq("warning|"+strings.Repeat("fatal|trace|", 50)+"[NOTICE] Finishing ...", "|") {
		log.Lines = append(log.Lines, Line{Text: text})
	}
	got := log.WordsOf(&spec.ReleaseRecord{App: "blog", Spec: spec.AppSpec{Kind: spec.PHPApp}}, time.Time{}, 40)
	if len(got) != 3 || got[0].Text != "warning" || got[2].Text != "trace" {
		t.Errorf("%+v", got)
	}
}

func TestWordsOfAReleaseThatHasFloodedItsLog(t *testing.T) {
	const earlier = "honeyant: /srv/colony/apps/shop: starting release 1"
	began := time.Now()
	for name, c := range map[string]struct {
		isCut bool
		first time.Duration // of the lines, from the beginning of the change
		want  string
	}{
		"flooded":                        {true, time.Second, "trace|bad host|shutting down"},
		"never started":                  {false, time.Second, ""},
		"never started, after much work": {true, -time.Second, ""},
	} {
		log := Log{isCut: c.isCut}
		for text := range strings.SplitSeq(strings.Repeat("trace|bad host|", 50)+"shutting down|"+earlier+"|listening", "|") {
			log.Lines = append(log.Lines, Line{Time: began.Add(c.first), Text: text})
		}
		var got []string
		for _, line := range log.WordsOf(&spec.ReleaseRecord{App: "shop", Number: 2}, began, 40) {
			got = append(got, line.Text)
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
