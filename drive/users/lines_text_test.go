package users

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestALineInAnotherEncodingLocksNobodyElseOut(t *testing.T) {
	file := t.TempDir() + "/users"
	if err := os.WriteFile(file, []byte("# caf\xe9\njürgen:hash\nren\xe9:hash\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if names, err := Names(file); err != nil || !slices.Equal(names, []string{"jürgen"}) {
		t.Errorf("the users are %q: %v", names, err)
	}
	faults, err := Faults(file)
	if err != nil || !slices.ContainsFunc(faults, func(f string) bool { return strings.Contains(f, "line 3:") && strings.Contains(f, "not UTF-8") }) {
		t.Errorf("the faults are %q: %v", faults, err)
	}
	if !parse("anna reads:/caf\xe9").limits {
		t.Error("a folder in another encoding opens the whole drive")
	}
}

func TestALineAppendedToUTF16LocksNobodyOut(t *testing.T) {
	file := t.TempDir() + "/users"
	if err := os.WriteFile(file, []byte("\xff\xfea\x00:\x00h\x00\n\x00"+"otto:hash!\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if names, err := Names(file); err != nil || !slices.Equal(names, []string{"a"}) {
		t.Errorf("the users are %q: %v", names, err)
	}
}
