package release

import (
	"io/fs"
	"os"
	"runtime"
	"testing"
)

func TestAllThatAnInstallMakesIsTheApplications(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	r := newRig(t)
	r.UID = 70001
	r.ok(r.Dir.Chown(".", 0, 5))
	r.ok(r.Dir.Chmod(".", 0o700|fs.ModeSetgid)) // so a new file would get another group
	r.deploy(files{"a": "1", "dir/b": "1", "link": "->a"})
	r.deploy(files{"a": "2", "dir/b": "2", "link": "->dir"})
	for _, name := range []string{"a", "dir", "dir/b", "link"} {
		if info, err := r.Dir.Lstat(name); err != nil || !belongsTo(info, r.UID) {
			t.Errorf("%s belongs to another: %v", name, err)
		}
	}

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := threadIdentity()
	r.ok(err)
	r.ok(r.asOwner(func() error { return r.Store.WriteFile("made", nil, 0o600) }))
	if info, err := r.Store.Lstat("made"); err != nil || !belongsTo(info, r.UID) {
		t.Errorf("a file needs a chown: %v", err)
	}
	if after, err := threadIdentity(); after != before || err != nil {
		t.Errorf("the thread was %+v, and is %+v: %v", before, after, err)
	}
}
