//go:build linux && !desk

package main

import (
	"strings"
	"testing"
)

// The tab key finds names and values, also where no daemon answers.
func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"price lightsail/n":           "lightsail/nano\t$5.00",
		"alerts set ntfy":             "ntfy=new\tmessages on your phone",
		"policy set /srv/x placement": "placement=spread",
		"node remove n":               ":4", // no files
	} {
		words := strings.Fields(line)
		out, code := output(t, append([]string{"--dir", t.TempDir(), "__complete"}, words...)...)
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, %q lacks %q", line, code, out, want)
		}
	}
}
