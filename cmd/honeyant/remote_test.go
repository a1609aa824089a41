//go:build linux && !desk

package main

import (
	"strings"
	"testing"
)

func TestOnlyColonyWideCommandsRunElsewhere(t *testing.T) {
	want := map[string]bool{"trash empty": true, "node promote": false, "backup restore": false, "owner take": false, "mount": false, "up": false}
	for _, path := range colonyWide {
		want[path] = true
	}
	for path, wide := range want {
		cmd, rest, err := newRoot().Find(strings.Fields(path))
		if err != nil || len(rest) > 0 || isColonyWide(cmd) != wide {
			t.Errorf("%s: %v, %q left over; want colony-wide %t", path, err, rest, wide)
		}
	}
}
