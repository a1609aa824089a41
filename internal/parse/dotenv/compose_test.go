package dotenv

import (
	"maps"
	"strings"
	"testing"
)

func TestInterpolateAsComposeDoes(t *testing.T) {
	env := map[string]string{"SET": "1", "EMPTY": ""}
	for text, want := range map[string]string{
		"$SET:${SET}":            "1:1",
		"$$SET":                  "$SET",
		"${EMPTY:-a}${EMPTY-b}":  "a",
		"${SET:+a}${EMPTY:+b}":   "a",
		"${NONE:-${SET:-2}}:80":  "1:80",
		"${NONE:-${EMPTY:-2}}:8": "2:8",
		"${SET:?missing}:$NONE":  "1:",
	} {
		if got := Interpolate(text, env); got != want {
			t.Errorf("%s gives %q, want %q", text, got, want)
		}
	}
}

func TestSkimPrefersTheEnvironmentInReferencesToo(t *testing.T) {
	got := Skim([]byte("WEB=80\nno variable\nPORTS=${WEB}:${INNER:-3000}\n"), map[string]string{"WEB": "81", "INNER": "4000"})
	if want := (map[string]string{"WEB": "81", "INNER": "4000", "PORTS": "81:4000"}); !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestSkimBoundsWhatAValueGrowsTo(t *testing.T) {
	if got := Skim([]byte("A=x\n"+strings.Repeat("A=$A$A\n", 60)), nil); len(got["A"]) > MaxBytes {
		t.Errorf("%d bytes", len(got["A"]))
	}
}
