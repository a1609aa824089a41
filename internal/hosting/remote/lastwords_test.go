package remote

import (
	"strings"
	"testing"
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
