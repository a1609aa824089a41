package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/manual/manualtest"
)

// symptoms names the built-in pages that start from a problem. The others repeat the manual.
var symptoms = []string{"errors", "slow", "full", "dead", "deleted", "joining", "addresses", "mounts"}

func TestGeneratedPageOfTroubleshootingIsCurrent(t *testing.T) {
	all, err := colonyPages()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	b.WriteString("# Troubleshooting\n\nStart with `honeyant status` and `honeyant doctor`. `honeyant help WORDS` searches these " +
		"texts\nand more, also the gateway's, without a network.\n")
	for _, name := range symptoms {
		p, ok := all.Find(name)
		if !ok {
			t.Fatalf("there is no page %s", name)
		}
		english, _, _ := strings.Cut(p.Text, "\n\n日本語:")
		fmt.Fprintf(&b, "\n## %s\n\nFrom `honeyant help %s`:\n\n%s\n", p.Title, name, english)
	}
	manualtest.Current(t, "../../doc/guides/troubleshooting.md", "cmd/honeyant/pages", b.String())
}
