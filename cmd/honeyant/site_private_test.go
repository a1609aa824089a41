//go:build linux && !desk

package main

import (
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestARemovalMarksADriveThatHasLostItsMark(t *testing.T) {
	mount := t.TempDir()
	if err := errors.Join(os.Mkdir(mount+"/files", 0o755), os.Mkdir(mount+"/www", 0o755), os.Symlink("www", mount+"/turned")); err != nil {
		t.Fatal(err)
	}
	if err := (spec.Claim{Dir: t.TempDir(), Use: spec.ForDrive}).Mark(); err != nil {
		t.Skipf("the temporary directory takes no mark: %v", err)
	}
	b := siteClient{mounts: []string{mount}}
	for _, s := range []spec.Site{{Dav: "/files"}, {PHP: "/files"}, {Root: "/www"}, {Dav: "/turned"}, {Dav: "/gone"}} {
		b.renewMarks(s)
	}
	for dir, want := range map[string]spec.Use{"/files": spec.ForDrive, "/www": spec.ForPages} {
		if use, err := spec.ReadMark(mount + dir); err != nil || use != want {
			t.Errorf("%s has the mark %d, want %d: %v", dir, use, want, err)
		}
	}
}
