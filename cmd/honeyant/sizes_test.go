//go:build linux && !desk

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsNameDoubtfulSizes(t *testing.T) {
	dir := t.TempDir() // it has no daemon
	defer func(was *os.File) { os.Stderr = was }(os.Stderr)
	for line, want := range map[string]string{
		"quota set /x 10":                       `Warning: "10" has no unit`,
		"quota set /x 1,500G":                   `Warning: "1,500G" is read as 1500G`,
		"quota set /x 0.5":                      "as in 0.5GiB",
		"alerts set traffic=1,500G":             `Warning: "1,500G" is read as 1500G`,
		"init --capacity 1,500G --memory x":     `Warning: "1,500G" is read as 1500G`,
		"init --capacity 10Gi --memory 0.5":     `--memory: `,
		"plan --gb 1,500 --no-such-flag":        `Warning: "1,500GB" is read as 1500GB`,
		"bench --size 10 --again 0":             `Warning: "10" has no unit`,
		"up --capacity 10 --mount relative one": `Warning: "10" has no unit`,
	} {
		said, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
		if err != nil {
			t.Fatal(err)
		}
		os.Stderr = said
		root := newRoot()
		root.SetArgs(append([]string{"--dir", dir}, strings.Fields(line)...))
		err = root.ExecuteContext(t.Context())
		text, _ := os.ReadFile(said.Name())
		if _ = said.Close(); err == nil || !strings.Contains(string(text)+err.Error(), want) {
			t.Errorf("%s: %q, %v; want %q", line, text, err, want)
		}
	}
}

func TestCapacityAutoStores(t *testing.T) {
	if place, err := (&placeFlags{capacity: "auto"}).place(t.TempDir()); err != nil || place.NoStore {
		t.Errorf("%+v, %v", place, err)
	}
}
