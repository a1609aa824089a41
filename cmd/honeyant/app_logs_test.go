//go:build linux && !desk

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestALogsEndIsWrittenAsItsStart(t *testing.T) {
	for span, want := range map[[2]string]string{
		{"2h", "1h"}:                 "<nil>",
		{"", "2020-01-05 14:30"}:     "<nil>",
		{"2020-01-05", "2999-01-01"}: "<nil>",
		{"1h", "2h"}:                 "must be later",
		{"1h", "1h"}:                 "must be later",
		{"", "noon"}:                 `--until "noon": write an age`,
		{"", "0001-01-01"}:           "before any log",
		{"2999-01-01", ""}:           "lies ahead",
	} {
		if _, _, err := logSpan(span[0], span[1]); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", span, err, want)
		}
	}
}
