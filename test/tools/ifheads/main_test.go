package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestOnlyHiddenChangesOnAddedLinesAreFound(t *testing.T) {
	t.Chdir(t.TempDir())
	for head, hidden := range map[string]bool{
		"err != nil":                       false,
		"err := f(); err != nil":           false,
		"s.n, err = f(); err != nil":       false,
		"s.n--; s.n == 0":                  false,
		"a, b = b, a; a < b":               false,
		"s.saved = s.number; err != nil":   true,
		"s.n++; s.open":                    true,
		"s.n, s.seen = s.n+1, true; s.n>1": true,
		"mu.Lock(); s.open":                true,
		"done <- 1; s.open":                true,
	} {
		source := fmt.Sprintf("package p\nfunc f() {\nif %[1]s {}\nif %[1]s {}\nif x {} else if %[1]s {}\n}\n", head)
		if err := os.WriteFile("p.go", []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
		found, err := check(strings.NewReader("+++ b/p.go\n@@ -2,1 +3,0 @@\n@@ -3,0 +4 @@\n@@ -4,0 +5,2 @@\n"))
		want := "[]"
		if hidden {
			want = "[p.go:4:1 p.go:5:14]"
		}
		if err != nil || fmt.Sprint(found) != want {
			t.Errorf("if %s: found %v, %v; want %s", head, found, err, want)
		}
	}
}
