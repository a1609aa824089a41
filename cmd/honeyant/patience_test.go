//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/admin"
)

func TestPatienceArgument(t *testing.T) {
	for text, want := range map[string]time.Duration{"off": 0, "0": 0, "5s": 5 * time.Second, "15 s": 15 * time.Second} {
		if got, err := readPatience(text); got != want || err != nil {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "10", "on", "4.9s", "15.1s", "-5s"} {
		if _, err := readPatience(text); err == nil || !strings.Contains(err.Error(), "5s to 15s") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestStatusShowsTheLongestSilence(t *testing.T) {
	longest := &admin.SilenceStatus{Node: "n2", Name: "web", Seconds: 6.2, Ended: time.Now().Add(-3 * time.Hour)}
	var out strings.Builder
	showColony(&out, &admin.Status{Patience: &admin.PatienceStatus{Seconds: 10, Longest: longest}})
	if !strings.Contains(out.String(), "silence the week's longest was 6.2s, of n2 (web), 3 hours ago; patience 10s\n") {
		t.Error(out.String())
	}
}
