package controller

import (
	"os"
	"slices"
	"testing"
)

func TestWhatElseTheWebServerOwnsIsNamed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs files of another user")
	}
	mount := t.TempDir()
	for _, dir := range []string{"/www", "/www/cloud", "/www/cloud/lib", "/www/data", "/www/data/anna", "/var/uploads", "/.trash"} {
		must(t, os.MkdirAll(mount+dir, 0o755))
		must(t, os.Chown(mount+dir, 33, 33))
	}
	found, whole := Leftovers(t.Context(), mount, []Wall{{Path: "/www/cloud"}})
	slices.Sort(found)
	if !slices.Equal(found, []string{"/var/uploads", "/www/data"}) || !whole {
		t.Errorf("found %q; whole: %v", found, whole)
	}
}
