package isolation

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func writeProgram(t *testing.T, name, says string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte("#!/bin/sh\necho "+says+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

func runLine(t *testing.T, dir, path, line string) string {
	t.Helper()
	words := Shell(line)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + path}
	out, _ := cmd.CombinedOutput() // the output tells
	return string(out)
}

func TestOnlyABuiltReleaseHidesTheMachinesPrograms(t *testing.T) {
	machine, dir := t.TempDir(), t.TempDir()
	t.Setenv("PATH", machine)
	writeProgram(t, machine+"/both", "machine")
	writeProgram(t, dir+"/.venv/bin/both", "venv")
	writeProgram(t, dir+"/node_modules/.bin/serve", "serve")
	writeProgram(t, dir+"/vendor/bin/phinx", "phinx")
	for built, want := range map[bool]string{false: "machine\nserve\nphinx\n", true: "venv\nserve\nphinx\n"} {
		if got := runLine(t, dir, SearchPath(dir, "", built), "both; serve; phinx"); got != want {
			t.Errorf("built %t: %q", built, got)
		}
	}
	if got := SearchPath("/mnt/a:b", "/own", true); got != "/own" {
		t.Errorf("with a colon and a PATH of its own: %s", got)
	}
}

func TestALineMayUseBashAndWhatItHasJustInstalled(t *testing.T) {
	if _, err := os.Stat(bash); err != nil {
		t.Skip("it needs bash")
	}
	machine, dir := t.TempDir(), t.TempDir()
	t.Setenv("PATH", machine)
	writeProgram(t, machine+"/tool", "machine")
	writeProgram(t, dir+"/next/bin/tool", "venv")
	writeProgram(t, dir+"/setup.sh", "sourced")
	got := runLine(t, dir, SearchPath(dir, "", true), "source setup.sh && tool && /bin/mv next .venv && [[ a == a ]] && tool")
	if got != "sourced\nmachine\nvenv\n" {
		t.Errorf("%q", got)
	}
}

func TestPythonStandsForPython3(t *testing.T) {
	machine, links := t.TempDir(), t.TempDir()+"/bin"
	t.Setenv("PATH", machine)
	if linkStandIns(links) {
		t.Error("a machine without Python has a link")
	}
	writeProgram(t, machine+"/python3", "three")
	for _, call := range []string{"first", "second"} {
		if !linkStandIns(links) || runLine(t, machine, links, "python") != "three\n" {
			t.Errorf("python does not run after the %s call", call)
		}
	}
}
