// Package manualtest keeps the generated pages in doc/ in step with the code.
package manualtest

import (
	"os"
	"strings"
	"testing"
)

// Current checks that the file at path holds text, which was generated from source. Under
// `make docs` it writes the file instead.
func Current(t *testing.T, path, source, text string) {
	t.Helper()
	text = "<!-- Generated from " + source + " by `make docs`. Do not edit. -->\n" + text
	if os.Getenv("HONEYANT_DOCS") == "write" {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(path); string(got) != text {
		t.Errorf("%s does not match %s; run: make docs", path, source)
	}
}

// Cell escapes text for a cell of a Markdown table.
func Cell(text string) string {
	return strings.NewReplacer("\n", " ", "|", `\|`, "<", "&lt;", "*", `\*`).Replace(text)
}
