package config_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
)

func TestDeepNestingIsRefusedBeforeItIsParsed(t *testing.T) {
	many := func(text string) string { return strings.Repeat(text, 100) }
	for _, source := range []string{
		"a = " + many("{a = ") + "1" + many("}"),
		"a = " + many("[\n") + many("]"),
		"a = " + many(`["]", `) + many("]"),
		"[" + many("a.") + "a]",
		many(`"=".`) + "a = 1",
	} {
		if _, err := config.Parse(t.TempDir(), source); err == nil || !strings.Contains(err.Error(), "levels deep") {
			t.Errorf("%.20q: %v", source, err)
		}
	}
	for _, source := range []string{
		"# " + many("[."),
		`a = "\"` + many("{.") + `"`,
		"a = '" + many("{.") + "'",
		`a = """` + many("[\n") + `"""`,
		"a = [" + many("[1.5], ") + "]",
	} {
		if _, err := config.Parse(t.TempDir(), source); err != nil {
			t.Errorf("%.20q: %v", source, err)
		}
	}
}
