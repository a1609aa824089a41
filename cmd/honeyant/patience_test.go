//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"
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
