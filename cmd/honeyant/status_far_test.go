//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
)

func TestStatusShowsTheLagOfFarCopies(t *testing.T) {
	var out strings.Builder
	showColony(&out, &admin.Status{Far: []admin.FarStatus{
		{Kind: "zone", Name: "osaka", LagSeconds: new(41.1), LagBytes: 2048, Counted: true, Partial: true},
		{Kind: "bucket", Name: "cold", Problem: "it has no room"},
	}})
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"far zone osaka: 42 s behind", "2.0 KiB to copy a policy has changed",
		"far bucket cold: cannot restore yet, counting", "stuck: it has no room"} {
		if !strings.Contains(text, want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}
