//go:build linux && !desk

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/ui/manual/manualtest"
)

// symptoms names the built-in pages that start from a problem. The others repeat the manual.
var symptoms = []string{"errors", "slow", "full", "dead", "deleted", "joining", "addresses", "mounts"}

func TestGeneratedPageOfTroubleshootingIsCurrent(t *testing.T) {
	gathered(t, "troubleshooting", "# Troubleshooting\n\nStart with `honeyant status` and `honeyant doctor`. `honeyant help WORDS` searches these "+
		"texts\nand more, also the gateway's, without a network.\n", symptoms)
}

func TestGeneratedPageOfRecipesIsCurrent(t *testing.T) {
	gathered(t, "recipes", "# Recipes\n\n`make recipes` runs these commands in Debian 12 containers, with wireguard-go, cloud-init's NoCloud source, GlusterFS\n"+
		"and MinIO. Real providers, Tailscale and a copy from an NFS mount are untested.\n", []string{"clouds", "wireguard", "cloud-init", "moving"})
}

// gathered checks a guide that consists of built-in pages.
func gathered(t *testing.T, guide, head string, names []string) {
	all, err := colonyPages()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	b.WriteString(head)
	for _, name := range names {
		p, ok := all.Find(name)
		if !ok {
			t.Fatalf("there is no page %s", name)
		}
		english, _, _ := strings.Cut(p.Text, "\n\n日本語:")
		fmt.Fprintf(&b, "\n## %s\n\nFrom `honeyant help %s`:\n\n%s\n", p.Title, name, english)
	}
	manualtest.Current(t, "../../doc/guides/"+guide+".md", "cmd/honeyant/pages", b.String())
}
