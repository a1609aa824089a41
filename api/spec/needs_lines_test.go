package spec

import (
	"fmt"
	"testing"
)

func TestALineNamesItsNeeds(t *testing.T) {
	for line, want := range map[string]string{
		"python app.py":                          "[python3]",
		"source env.sh && A=1 exec node main.js": "[node]",
		"python3 -m venv .venv; pip install x":   "[pip python3 venv]",
		"npx next start | cat":                   "[npm]",
		"./run python ruby":                      "[]",
	} {
		if got := fmt.Sprint(AppNeeds(CommandApp, LineCommand(line), "")); got != want {
			t.Errorf("%s needs %s, want %s", line, got, want)
		}
	}
	if got := LineCommand("source start.sh"); got[0] != "sh" {
		t.Errorf("a word of the shell runs as %q", got)
	}
}
