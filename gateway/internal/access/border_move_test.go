package access

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/meta/record"
)

var album = []string{"old/a", "old/b", "old/day/c", "old/day/d", "old/day/deep/e", "old/night/f", "old/" + TempPrefix + "g"}

// holdings returns the contents of the files in a folder, sorted.
func holdings(t *testing.T, dir string) (all []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		all = append(all, string(text))
		return err
	})
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	slices.Sort(all)
	return all
}

func holds(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got := holdings(t, dir); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s has %q, want %q", filepath.Base(dir), got, want)
	}
}

// crossBorder moves old to new where no folder can be renamed. before may refuse each rename.
func crossBorder(t *testing.T, top string, before func(name string) error) error {
	m := &mover{rename: func(from, to place) error {
		if err := before(from.name); err != nil {
			return err
		}
		dir, err := openFolder(from)
		if err != nil {
			return renameNew(from, to)
		}
		must(t, dir.Close())
		return unix.EXDEV
	}}
	return view(t, top, Visitor{}, Expose{}).both("rename", "old", "new", m.moveOrUndo)
}

// A gateway that dies leaves what the folders have at that moment, so each step has a look at them.
func TestAMoveAcrossABorderLosesNothingAtACutOrAFullQuota(t *testing.T) {
	for fullAt := 1; ; fullAt++ {
		top, steps := tree(t, album...), 0
		err := crossBorder(t, top, func(string) error {
			holds(t, top, album...)
			steps++
			if steps == fullAt {
				return unix.EDQUOT
			}
			return nil
		})
		kept, gone := "/old", "/new"
		if steps < fullAt {
			kept, gone = gone, kept
		}
		holds(t, top+kept, album...)
		if _, err := os.Lstat(top + gone); err == nil {
			t.Errorf("full at step %d: %s is left", fullAt, gone)
		}
		if steps < fullAt {
			must(t, err)
			return
		}
		if !errors.Is(err, unix.EDQUOT) {
			t.Fatalf("full at step %d: %v", fullAt, err)
		}
	}
}

func TestAnUploadThatEndsDuringAMoveGoesAlong(t *testing.T) {
	top := tree(t, album...)
	must(t, crossBorder(t, top, func(name string) error {
		if strings.HasPrefix(name, TempPrefix) {
			return os.Rename(top+"/old/"+name, top+"/old/g")
		}
		return nil
	}))
	holds(t, top+"/new", album...)
}

func TestAFileThatIsSavedAgainDuringAMoveKeepsBothVersions(t *testing.T) {
	for _, saved := range []string{"a", "b"} {
		top := tree(t, album...)
		err := crossBorder(t, top, func(name string) error {
			if _, err := os.Stat(top + "/new/" + saved); err == nil {
				must(t, os.WriteFile(top+"/old/"+saved, []byte("again"), 0o644))
			}
			return nil
		})
		if err == nil { // it was the last to move, so nothing has come after it
			holds(t, top+"/new", album...)
			continue
		}
		if !errors.Is(err, unix.EEXIST) || errors.Is(err, unix.EXDEV) {
			t.Error(err)
		}
		others := slices.DeleteFunc(slices.Clone(album), func(name string) bool { return name == "old/"+saved })
		holds(t, top+"/old", append(others, "again")...)
		holds(t, top+"/new", "old/"+saved)
	}
}

func TestAFolderWithItsOwnPolicyIsNotDissolved(t *testing.T) {
	top := tree(t, album...)
	if err := unix.Setxattr(top+"/old/day/deep", record.XattrConfigured, []byte("1"), 0); err != nil { // as a mount answers
		t.Skip("needs extended attributes: ", err)
	}
	if err := crossBorder(t, top, func(string) error { return nil }); !errors.Is(err, unix.EXDEV) {
		t.Error(err)
	}
	holds(t, top+"/old", album...)
	_, err := unix.Getxattr(top+"/old/day/deep", record.XattrConfigured, nil)
	must(t, err)
}

func TestAMovedFolderKeepsItsDefaultACL(t *testing.T) {
	const name = "system.posix_acl_default"
	const onlyOwner = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x04\x00\x00\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"
	top := tree(t, album...)
	if err := unix.Setxattr(top+"/old/day", name, []byte(onlyOwner), 0); err != nil {
		t.Skip("needs ACLs: ", err)
	}
	must(t, crossBorder(t, top, func(string) error { return nil }))
	got := make([]byte, len(onlyOwner))
	if _, err := unix.Getxattr(top+"/new/day", name, got); string(got) != onlyOwner {
		t.Errorf("%q, %v", got, err)
	}
}
