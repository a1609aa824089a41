//go:build linux && !desk

package main

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func TestParseLimits(t *testing.T) {
	for text, want := range map[string]string{
		"20GB 100000files": "20000000000 100000", "5 files 1.5 GiB": "1610612736 5", "0": "0 -1", "1file": "-1 1",
		"20GB 1000": "", "1.5files": "", "-1files": "", "files": "", "lots": "", "1files 2files": "",
	} {
		got, unset := "", int64(-1)
		if req, err := parseLimits(strings.Fields(text)); err == nil {
			got = fmt.Sprint(*cmp.Or(req.Bytes, &unset), *cmp.Or(req.Files, &unset))
		}
		if got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
