package release

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestRootMakesNothingThatOnlyTheStateFileNames(t *testing.T) {
	r := newRig(t)
	all := files{"index": "1"}
	sum := r.keep(r.list(all))
	r.install(sum)
	forged := manifest.Manifest{Entries: []entry{{Path: "none", Mode: 0o755}}, Base: sum, Replaces: []entry{{Path: "link", Target: "../intranet"}}}
	line, forgedSum := forged.Encode()
	r.write(files{StateFile: "\n" + string(line) + "\n"})
	r.install(sum)
	r.has(all)
	r.write(files{StateFile: forgedSum + "\n" + string(line) + "\n"})
	if m := r.Manifest(sum); m != nil {
		t.Errorf("the live release is said to have %v", m)
	}
}

func TestSymlinksAreTheApplications(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("an application's files get their own user")
	}
	r := newRig(t)
	r.UID = 70001
	first := r.keep(r.list(files{"a": "1", "dir/brought": "->../a"}))
	r.install(first)
	r.write(files{"own": "->../intranet"})
	m := r.list(files{"a": "1", "dir/brought": "->../a", "own": "2"})
	r.replace(m, first, "own")
	r.install(r.keep(m))
	r.install(first)
	for _, name := range []string{"dir/brought", "own"} {
		info, err := r.Dir.Lstat(name)
		r.ok(err)
		if owner := info.Sys().(*syscall.Stat_t).Uid; info.Mode().Type() != os.ModeSymlink || owner != r.UID {
			t.Errorf("%s: %v of %d", name, info.Mode(), owner)
		}
	}
}

// border makes a directory that no rename enters, as no large directory enters a quota.
func (r *rig) border(name string) {
	dir := r.mount + "/apps/shop/" + name
	r.ok(os.Mkdir(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		r.Skip("needs a mount: ", err)
	}
	r.Cleanup(func() { r.ok(syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

func TestDataArriveWholeBehindABorderAfterACutAtAnyStep(t *testing.T) {
	cut := errors.New("the power has failed")
	before := files{"content/old": "1"}
	after := files{"content/old": "1", "content/uploads/a": "2", "content/uploads/deep/b": "2"}
	for _, next := range []files{before, after} {
		for steps := range 2 {
			r := newRig(t)
			r.Roles.Data = []string{"content/uploads"}
			r.border("content")
			r.deploy(before)
			r.step = func() error {
				if steps--; steps < 0 {
					return cut
				}
				return nil
			}
			if _, err := r.Install(t.Context(), r.keep(r.list(after))); !errors.Is(err, cut) {
				t.Fatal(err)
			}
			r.step = nil
			r.write(files{"content/" + stagingDir + "/0/a": "half"}) // a dead process clears nothing
			r.deploy(next)
			r.has(next)
		}
	}
}
