package fsutil

import (
	"path"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestWithSuffix(t *testing.T) {
	seen := map[string]bool{}
	for n := range 13 {
		at := "/dir/x" + strings.Repeat("ü", 121) + strings.Repeat("y", n)
		got := NameWithSuffix(at, "@trash")
		dir, name := path.Split(got)
		if dir != "/dir/" || len(name) > maxName || !utf8.ValidString(name) || !strings.HasSuffix(name, "@trash") || seen[name] {
			t.Errorf("%d: %q", n, got)
		}
		if whole := got == at+"@trash"; whole != (n <= 6) {
			t.Errorf("%d: %q", n, got)
		}
		seen[name] = true
	}
}
