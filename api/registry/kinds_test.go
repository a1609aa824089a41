package registry

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func page(t *testing.T, name string) string {
	text, err := os.ReadFile("../../doc/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachKeyOfTheFormatHasAKind(t *testing.T) {
	described := map[Kind]bool{}
	for _, cell := range regexp.MustCompile("(?m)^\\| `\\w+[/`][^|]*").FindAllString(page(t, "format/registry.md"), -1) {
		for key := range strings.SplitSeq(cell, ",") {
			k := KindOf(strings.Trim(key, "|` "))
			described[k] = true
			if k.Prefix == "" {
				t.Errorf("%s: say in kinds.go whether it holds a secret", key)
			}
		}
	}
	for _, k := range kinds {
		if !described[k] {
			t.Errorf("doc/format/registry.md lacks %s", k.Prefix)
		}
	}
}

func TestThePageOnBreakInsNamesEachSecret(t *testing.T) {
	text := page(t, "guides/break-in.md")
	for _, k := range kinds {
		if !strings.Contains(text, k.Secret) {
			t.Errorf("doc/guides/break-in.md lacks %q", k.Secret)
		}
	}
}
