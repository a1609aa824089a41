package compose

import (
	"os"
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
)

func TestAnEnvFileHasNoValuesAndReplacesNone(t *testing.T) {
	dir := t.TempDir()
	provided := func(project, name string) string {
		if err := appLine(t, dir, project, App{Env: map[string]string{name: "secret"}, AllVariables: true, InPlace: true}).ProvideEnvFileInPlace(); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(dir + "/.env")
		return string(text)
	}
	const needs, needsNone = "services: {a: {env_file: .env}}", "services: {a: {}}"
	for _, step := range [][3]string{{needsNone, "A", ""}, {needs, "A", source.EnvFileHead + "A\n"}, {needs, "B", source.EnvFileHead + "B\n"}, {needsNone, "B", ""}} {
		if got := provided(step[0], step[1]); got != step[2] {
			t.Errorf("%q: %q", step, got)
		}
	}
	if err := os.WriteFile(dir+"/.env", []byte("OWN=1"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := provided(needs, "A") + provided(needsNone, "A"); got != "OWN=1OWN=1" {
		t.Errorf("the application's own file: %q", got)
	}
}
