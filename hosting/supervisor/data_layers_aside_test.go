package supervisor

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/hosting/compose"
)

func TestOnlyACopyOfTheSameContainersIsDropped(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	mark := func(id, dir string) string {
		return markOf([]compose.Layer{{Container: compose.Container{ID: id}, Dirs: []string{dir}}})
	}
	same := mark("b", "/state")
	kept := []string{"copies/1" + mark("a", "/state"), "copies/2" + mark("b", "/other"), "copies/4" + same}
	for _, dir := range append(kept, "copies/3"+same) {
		if err := root.MkdirAll(dir+"/web", 0o700); err != nil {
			t.Fatal(err)
		}
	}
	dropEarlierCopies(root, "copies/4"+same, same)
	if got, _ := fs.Glob(root.FS(), "copies/*"); !slices.Equal(got, kept) {
		t.Errorf("left are %q, want %q", got, kept)
	}
}

func TestAProjectThatBuildsAtEachStartMayBeReplaced(t *testing.T) {
	config := &compose.Config{Services: map[string]*compose.Service{"db": {}, "web": {}}}
	for _, renews := range []bool{false, true} {
		config.Services["web"].Renews = renews
		if got := new(launch).mayRenew(config); got != renews {
			t.Errorf("with Renews %t: %t", renews, got)
		}
	}
}
