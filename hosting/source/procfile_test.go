package source

import (
	"fmt"
	"strings"
	"testing"
)

func TestProcfiles(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffweb: a -b :$PORT\r\n\r\n# note\r\nrelease:m\r\nMail_Queue : q # x\r\n": "{a -b :$PORT m map[mail-queue:q # x]}",
		"web: a\rmail: q\r":        "{a  map[mail:q]}",
		"web: a\nweb: b":           "line 2: the name web is used twice",
		"web: a\nrun this":         "line 2: write NAME: COMMAND",
		"web:":                     "line 1: write",
		"../x: a":                  "line 1: write",
		strings.Repeat("#", 1<<20): "larger than 16 KiB",
	} {
		p, err := ParseProcfile([]byte(text))
		if got := fmt.Sprint(p, err); !strings.Contains(got, want) {
			t.Errorf("%.50q: %s, want %s", text, got, want)
		}
	}
}
