package release

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/hosting/source"
)

// files has contents by path. One that begins with "->" is a link, and "/" a directory.
type files map[string]string

type rig struct {
	*testing.T
	*Tree
	mount string
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, mount: t.TempDir()}
	r.ok(os.MkdirAll(r.mount+"/apps/shop", 0o700))
	r.ok(os.MkdirAll(r.mount+"/apps/.releases/shop", 0o700))
	var err error
	r.Tree, err = Open(r.mount, "shop", 0)
	r.ok(err)
	t.Cleanup(func() { r.ok(r.Close()) })
	return r
}

func (r *rig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) lay(dir string, all files) {
	r.Helper()
	for name, text := range all {
		full := filepath.Join(dir, name)
		r.ok(os.MkdirAll(filepath.Dir(full), 0o755))
		target, isLink := strings.CutPrefix(text, "->")
		switch {
		case text == "/":
			r.ok(os.MkdirAll(full, 0o755))
		case isLink:
			r.ok(os.Symlink(target, full))
		default:
			r.ok(os.WriteFile(full, []byte(text), 0o644))
		}
	}
}

// write is the application at work.
func (r *rig) write(all files) { r.lay(r.mount+"/apps/shop", all) }

func (r *rig) list(all files) *manifest.Manifest {
	r.Helper()
	dir := r.TempDir()
	r.lay(dir, all)
	m, _, err := source.Scan(r.Context(), dir)
	r.ok(err)
	for _, e := range m.Entries {
		if e.Sum != "" {
			r.ok(r.Store.Put(e, strings.NewReader(all[e.Path])))
		}
	}
	return m
}

func (r *rig) keep(m *manifest.Manifest) (sum string) {
	text, sum := m.Encode()
	r.ok(r.Store.Put(entry{Sum: sum, Size: int64(len(text))}, bytes.NewReader(text)))
	return sum
}

// replace lets m take the place of the application's versions, which it saves.
func (r *rig) replace(m *manifest.Manifest, base string, names ...string) {
	m.Base = base
	for _, name := range names {
		e, err := r.Save(name, nil)
		r.ok(err)
		m.Replaces = append(m.Replaces, e)
	}
}

func (r *rig) install(sum string, kept ...string) {
	r.Helper()
	got, err := r.Install(r.Context(), sum)
	r.ok(err)
	if installed, _ := Installed(r.Dir); installed != sum || !slices.Equal(got, kept) {
		r.Fatalf("installed %q; kept %q, want %q", installed, got, kept)
	}
}

func (r *rig) deploy(all files, kept ...string) {
	r.Helper()
	m := r.list(all)
	conflicts, err := r.Conflicts(m)
	if err != nil || !slices.Equal(conflicts, kept) {
		r.Fatalf("conflicts %q, want %q: %v", conflicts, kept, err)
	}
	r.install(r.keep(m), kept...)
}

func (r *rig) has(want files) {
	r.Helper()
	got := files{}
	r.ok(fs.WalkDir(r.Dir.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		delete(got, path.Dir(name))
		switch {
		case err != nil || name == "." || name == StateFile:
		case d.IsDir():
			got[name] = "/"
		case d.Type() == fs.ModeSymlink:
			target, _ := r.Dir.Readlink(name)
			got[name] = "->" + target
		default:
			text, _ := r.Dir.ReadFile(name)
			got[name] = string(text)
		}
		return err
	}))
	if !maps.Equal(got, want) {
		r.Fatalf("it has %.200q, want %.200q", got, want)
	}
}

func TestAReleaseLeavesWhatTheApplicationHasWritten(t *testing.T) {
	r := newRig(t)
	large := strings.Repeat("x", largeFile+1)
	r.deploy(files{"index": "1", "conf": "1", "same": "1", "old/a": "1", "gone/a": "1", "edited": "1", "setup": "1", "link": "->index", "large": large})
	r.write(files{"conf": "2", "old/upload": "photo", "edited": "mine", "data": "rows"})
	r.ok(r.Dir.Remove("setup"))
	r.deploy(files{"index": "3", "conf": "3", "same": "1", "new/deep/a": "3", "data": "seed", "setup": "1", "link": "->same", "large": large + "y"}, "conf", "data")
	r.has(files{"index": "3", "conf": "2", "same": "1", "new/deep/a": "3", "old/upload": "photo", "edited": "mine", "data": "rows", "link": "->same", "large": large + "y"})
}

// People fetch the uploads to try a release with them, and then deploy that directory.
func TestAReleaseDoesNotTakeOverTheFilesThatItOnlyRepeats(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"index": "1"})
	r.write(files{"up/a": "photo", "up/b": "photo", "up/c": "photo", "up/d": "photo"})
	copied := files{"index": "2", "up/a": "photo", "up/b": "photo", "up/c": "photo", "up/d": "photo"}
	cut := errors.New("the power has failed")
	r.step = func() error { return cut }
	if _, err := r.Install(t.Context(), r.keep(r.list(copied))); err != cut {
		t.Fatal(err)
	}
	r.step = nil
	r.deploy(copied)
	r.ok(r.Dir.Remove("up/b"))
	copied["up/c"] = "other"
	r.deploy(copied, "up/c")

	copied["up/d"] = "chosen"
	m := r.list(copied)
	saved, err := r.Save("up/d", nil)
	r.ok(err)
	m.Replaces = []entry{saved}
	r.install(r.keep(m), "up/c")
	r.has(files{"index": "2", "up/a": "photo", "up/c": "photo", "up/d": "chosen"})
	r.deploy(files{"index": "1"})
	r.has(files{"index": "1", "up/a": "photo", "up/c": "photo"})
}

func TestRepeatedDataStayAlsoWhereAReleaseHadASeed(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"index": "1", "db": "seed"})
	r.write(files{"db": "rows"})
	r.deploy(files{"index": "2", "db": "rows"})
	r.deploy(files{"index": "1", "db": "seed"}, "db")
	r.deploy(files{"index": "3"})
	r.has(files{"index": "3", "db": "rows"})
}

func TestReturnedFilesAreTheApplicationsAgain(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"conf": "1"})
	r.write(files{"conf": "mine", "upload": "photo"})
	base := r.keep(r.list(files{"conf": "2", "upload": "photo"}))
	r.install(base, "conf")
	m := r.list(files{"conf": "2", "upload": "other"})
	r.replace(m, base, "conf", "upload")
	r.install(r.keep(m))
	r.install(base)
	r.deploy(files{"conf": "2"}, "conf")
	r.has(files{"conf": "mine", "upload": "photo"})
}

func TestFilesAndDirectoriesChangePlaces(t *testing.T) {
	r := newRig(t)
	first := files{"a/b/c": "1", "d": "1", "used/x": "1", "empty": "/"}
	r.deploy(first)
	r.write(files{"used/mine": "2"})
	r.deploy(files{"a": "2", "d/e": "2", "used": "2"}, "used")
	r.has(files{"a": "2", "d/e": "2", "used/x": "1", "used/mine": "2"})
}

func TestNothingIsWrittenThroughTheApplicationsLinks(t *testing.T) {
	r := newRig(t)
	outside := t.TempDir()
	r.lay(outside, files{"a": "1"})
	r.deploy(files{"dir/a": "1", "file": "1", "pipe": "1"})
	for _, name := range []string{"dir", "file", "pipe"} {
		r.ok(r.Dir.RemoveAll(name))
	}
	r.write(files{"dir": "->" + outside, "file": "->" + outside + "/a", stagingDir: "->" + outside})
	r.ok(syscall.Mkfifo(r.mount+"/apps/shop/pipe", 0o600))
	r.deploy(files{"dir/a": "2", "dir/b": "2", "file": "2", "pipe": "2"}, "dir", "file", "pipe")
	all, _ := os.ReadDir(outside)
	if text, _ := os.ReadFile(outside + "/a"); len(all) != 1 || string(text) != "1" {
		t.Errorf("outside: %v, %q", all, text)
	}
	r.ok(os.Symlink("shop", r.mount+"/apps/other"))
	r.ok(os.Mkdir(r.mount+"/apps/.releases/other", 0o700))
	if _, err := Open(r.mount, "other", 0); err == nil {
		t.Error("a link was taken for an application's directory")
	}
}

func TestReplacedFilesReturnWithTheReleaseBefore(t *testing.T) {
	r := newRig(t)
	first := r.keep(r.list(files{"core": "1"}))
	r.install(first)
	r.write(files{"core": "updated itself", "dir/added": "its own"})
	m := r.list(files{"core": "2", "dir/added": "2"})
	r.replace(m, first, "core", "dir/added")
	second := r.keep(m)
	r.install(second)
	r.has(files{"core": "2", "dir/added": "2"})
	r.install(first)
	r.has(files{"core": "updated itself", "dir/added": "its own"})
	r.install(second)
	r.has(files{"core": "2", "dir/added": "2"})
}

func TestModesAndOwners(t *testing.T) {
	r := newRig(t)
	if os.Geteuid() == 0 {
		r.UID = 70001
	}
	m := r.list(files{"bin/run": "1"})
	r.install(r.keep(m))
	m.Entries[1].Mode = 0o777
	r.install(r.keep(m))
	for _, e := range m.Entries {
		info, err := r.Dir.Stat(e.Path)
		r.ok(err)
		if owner := info.Sys().(*syscall.Stat_t).Uid; info.Mode().Perm() != e.Mode || r.UID != 0 && owner != r.UID {
			t.Errorf("%s: %v of %d", e.Path, info.Mode(), owner)
		}
	}
}

func TestADamagedStoreTouchesNothing(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"a": "1", "b": "1"})
	m := r.list(files{"a": "2", "b": "3"})
	r.ok(r.Store.WriteFile(m.Entries[1].Sum, []byte("4"), 0o600))
	if _, err := r.Install(t.Context(), r.keep(m)); err == nil {
		t.Fatal("wrong bytes were installed")
	}
	r.has(files{"a": "1", "b": "1"})
}

func TestAWriteDuringTheInstallIsKept(t *testing.T) {
	r := newRig(t)
	r.deploy(files{"a": "1", "gone": "1"})
	r.step = sync.OnceValue(func() error {
		r.write(files{"a": "job", "b": "job", "gone": "job"})
		return nil
	})
	r.install(r.keep(r.list(files{"a": "2", "b": "2"})), "a", "b")
	r.has(files{"a": "job", "b": "job", "gone": "job"})
}

func randomFiles(dice *rand.Rand) files {
	all := files{"always": "1"}
	var fill func(dir string, depth int)
	fill = func(dir string, depth int) {
		for _, name := range []string{"a", "a.b", "c"} {
			switch n := dice.IntN(6); {
			case n < 2:
				all[dir+name] = fmt.Sprint(n)
			case n == 2:
				all[dir+name] = "->always"
			case n < 5 && depth > 0:
				fill(dir+name+"/", depth-1)
			}
		}
	}
	fill("", 2)
	return all
}

// Each install is cut off at any step, and another release may follow.
func TestTheNextInstallMendsOneThatWasCutOff(t *testing.T) {
	cut := errors.New("the power has failed")
	dice := rand.New(rand.NewPCG(1, 1))
	r := newRig(t)
	r.write(files{"upload": "photo"})
	for range 150 {
		all := randomFiles(dice)
		sum := r.keep(r.list(all))
		var steps atomic.Int64
		steps.Store(int64(dice.IntN(12)))
		r.step = func() error {
			if steps.Add(-1) < 0 {
				return cut
			}
			return nil
		}
		kept, err := r.Install(t.Context(), sum)
		installed, _ := Installed(r.Dir)
		switch {
		case err == cut && installed == "":
			continue
		case err != nil || len(kept) > 0:
			t.Fatalf("installed %q, kept %q: %v", installed, kept, err)
		}
		all["upload"] = "photo"
		r.has(all)
	}
}

func TestAFirstInstallThatWasCutOffIsFinished(t *testing.T) {
	r := newRig(t)
	cut := errors.New("the power has failed")
	r.step = func() error { return cut }
	for _, version := range []string{"1", "1", "2"} {
		if _, err := r.Install(t.Context(), r.keep(r.list(files{"same": "1", "index": version}))); err != cut {
			t.Fatal(err)
		}
	}
	r.step = nil
	r.deploy(files{"same": "1", "index": "3"})
	r.has(files{"same": "1", "index": "3"})
}
