package release

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// edition returns a release that is worth a preparation. Each directory has files that all editions
// share, and one directory is the edition's own.
func edition(mark string) files {
	all := files{"index": mark, "lib/same/a": "1", "lib/link": "->" + mark, "lib/steady": "->same"}
	for _, dir := range []string{"lib", "lib/a", "lib/b", "pages", "only-" + mark, "lib/only-" + mark} {
		all[dir+"/shared"] = "1"
		for i := range manyEntries / 6 {
			all[fmt.Sprint(dir, "/", i)] = fmt.Sprint(mark, i)
		}
	}
	return all
}

// aged returns a rig with the edition "a", whose files are old enough for their stamps to count.
func aged(t *testing.T) *rig {
	r := newRig(t)
	r.deploy(edition("a"))
	time.Sleep(2 * clockTick)
	return r
}

// anew is another process, which has read nothing yet.
func (r *rig) anew() { r.Digests, r.step = &Digests{}, nil }

func (r *rig) inode(name string) uint64 {
	r.Helper()
	info, err := r.Dir.Lstat(name)
	r.ok(err)
	return stampOf(info).Ino
}

// inodes returns a test of whether a path has another inode by then.
func (r *rig) inodes(names ...string) (isNew func(name string) bool) {
	before := map[string]uint64{}
	for _, name := range names {
		before[name] = r.inode(name)
	}
	return func(name string) bool { return r.inode(name) != before[name] }
}

// endsWith deletes what was replaced, as the command does, and compares the rest.
func (r *rig) endsWith(want ...files) {
	r.Helper()
	r.ok(r.discardPrepared(r.Context()))
	all := files{}
	for _, some := range want {
		maps.Copy(all, some)
	}
	r.has(all)
}

// overwrite changes a file, and leaves its size and its mtime as they were.
func (r *rig) overwrite(name, text string) {
	info, err := r.Dir.Stat(name)
	r.ok(err)
	r.write(files{name: text})
	r.ok(r.Dir.Chtimes(name, info.ModTime(), info.ModTime()))
}

func TestADirectoryOfTheReleaseIsExchanged(t *testing.T) {
	r := aged(t)
	isNew := r.inodes("lib", "pages", "lib/a/shared", "lib/same/a", "lib/steady")
	first, _ := Installed(r.Dir)
	sum := r.prepare(edition("b"))
	r.write(files{"lib/a/shared": "mine"})
	r.anew()
	r.install(sum)
	if !isNew("lib") || !isNew("pages") || isNew("lib/a/shared") || isNew("lib/same/a") || isNew("lib/steady") {
		t.Error("the directories must be new, and the unchanged files the same")
	}
	r.ok(r.Prepare(t.Context(), sum))
	if r.HasLeftovers() {
		t.Error("the old directories are left")
	}
	r.endsWith(edition("b"), files{"lib/a/shared": "mine"})

	time.Sleep(2 * clockTick)
	isNew = r.inodes("lib")
	r.ok(r.Prepare(t.Context(), first))
	if r.install(first); !isNew("lib") {
		t.Error("a rollback moves the files one by one")
	}
	r.endsWith(edition("a"), files{"lib/a/shared": "mine"})
}

func TestAnInstallWithoutAPreparationExchangesUnlessContainersBindTheDirectories(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		r := aged(t)
		r.KeepsDirs = keeps
		isNew := r.inodes("lib")
		if r.deploy(edition("b")); isNew("lib") == keeps {
			t.Errorf("with KeepsDirs %t, exchanged: %[1]t", keeps)
		}
		r.endsWith(edition("b"))
	}
}

func TestADirectoryThatIsTheApplicationsTooStaysTheSameOne(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *rig)
		left   files
		kept   []string
	}{
		"an upload":    {change: func(r *rig) { r.write(files{"lib/a/photo": "mine"}) }, left: files{"lib/a/photo": "mine"}},
		"a new folder": {change: func(r *rig) { r.write(files{"lib/a/cache": "/"}) }, left: files{"lib/a/cache": "/"}},
		"an edit":      {change: func(r *rig) { r.overwrite("lib/a/7", "me") }, left: files{"lib/a/7": "me"}, kept: []string{"lib/a/7"}},
		"a mode":       {change: func(r *rig) { r.ok(r.Dir.Chmod("lib/a", 0o770)) }},
		"named data":   {change: func(r *rig) { r.Roles.Data = []string{"lib/a/uploads"} }},
		"an attribute": {change: func(r *rig) {
			if err := unix.Setxattr(r.mount+"/apps/shop/lib/a", "user.note", []byte("1"), 0); err != nil {
				r.Skip("needs extended attributes: ", err)
			}
		}},
	} {
		for _, when := range []string{"before", "after"} {
			t.Run(name+" "+when+" the preparation", func(t *testing.T) {
				r := aged(t)
				isNew := r.inodes("lib", "lib/a", "lib/b")
				if when == "before" {
					c.change(r)
					time.Sleep(2 * clockTick)
				}
				sum := r.prepare(edition("b"))
				if when == "after" {
					c.change(r)
				}
				r.anew()
				r.ok(r.Store.Prune(map[string]bool{sum: true})) // nothing is copied again
				r.install(sum, c.kept...)
				isLinked := when == "before" && c.kept != nil // like any file that stays
				if isNew("lib") != isLinked || isNew("lib/a") != isLinked || !isNew("lib/b") {
					t.Errorf("exchanged: lib %t, lib/a %t, lib/b %t", isNew("lib"), isNew("lib/a"), isNew("lib/b"))
				}
				r.endsWith(edition("b"), c.left)
			})
		}
	}
}

func TestADirectoryThatWasDeletedAfterThePreparationGetsOnlyNewFiles(t *testing.T) {
	r := aged(t)
	sum := r.prepare(edition("b"))
	r.ok(r.Dir.RemoveAll("pages"))
	r.install(sum)
	want := edition("b")
	delete(want, "pages/shared")
	r.endsWith(want)
}

// lateWrites are those of a job, when an Install has already looked.
var lateWrites = files{"lib/a/7": "me", "lib/a/photo": "mine", "lib/new/deep/x": "mine", "lib/only-a/3": "me", "only-a/photo": "mine"}

func TestWritesJustBeforeAnExchangeReturn(t *testing.T) {
	r := aged(t)
	isNew := r.inodes("lib")
	sum := r.prepare(edition("b"))
	r.step = sync.OnceValue(func() error {
		r.write(lateWrites)
		r.write(files{"saved": "mine"})
		r.ok(r.Dir.Rename("saved", "lib/b/shared"))
		return nil
	})
	r.install(sum, "lib/a/7", "lib/b/shared")
	for name, want := range lateWrites {
		if text, _ := r.Dir.ReadFile(name); string(text) != want || !isNew("lib") {
			t.Errorf("%s has %q when the requests go on", name, text)
		}
	}
	r.endsWith(edition("b"), lateWrites, files{"lib/b/shared": "mine"})
}

func TestWritesToAReplacedDirectoryReturn(t *testing.T) {
	r := aged(t)
	job, err := r.Dir.OpenRoot("lib/a")
	r.ok(err)
	defer job.Close()
	r.install(r.prepare(edition("b")))
	for _, name := range []string{"7", "report", "both"} {
		r.ok(job.WriteFile(name, []byte("job"), 0o644))
	}
	r.write(files{"lib/a/both": "page"})
	r.ok(r.discardPrepared(t.Context()))
	displaced, _ := fs.Glob(r.Dir.FS(), ".private/displaced-*/both")
	if len(displaced) != 1 {
		t.Fatalf("displaced: %q", displaced)
	}
	r.endsWith(edition("b"), files{"lib/a/7": "job", "lib/a/report": "job", "lib/a/both": "page", displaced[0]: "job"})
}

// cutAfter lets so many steps pass, and runs first before them. All later ones fail, also those of
// the clearing up, as for a dead process.
func (r *rig) cutAfter(steps int, first func()) (cut error) {
	cut = errors.New("the power has failed")
	var left atomic.Int64
	left.Store(int64(steps))
	once := sync.OnceFunc(first)
	r.step = func() error {
		if once(); left.Add(-1) < 0 {
			return cut
		}
		return nil
	}
	return cut
}

// The steps are the three exchanges, each entry of the old directories, the remaining renames, and
// the move of the old directories to where they are deleted.
func TestAnExchangeThatWasCutOffIsMendedEitherWay(t *testing.T) {
	for round, ended := 0, false; !ended; round++ {
		r := aged(t)
		first, _ := Installed(r.Dir)
		sum := r.prepare(edition("b"))
		steps := round + max(0, round-4)*20
		cut := r.cutAfter(steps, func() { r.write(lateWrites) })
		_, err := r.Install(t.Context(), sum)
		if ended = err == nil; !ended && !errors.Is(err, cut) {
			t.Fatal(err)
		}
		r.anew()
		want := edition("b")
		if round%2 == 0 {
			sum, want = first, edition("a")
		}
		_, err = r.Install(t.Context(), sum)
		r.ok(err)
		if text, _ := r.Dir.ReadFile("lib/a/photo"); string(text) != "mine" {
			t.Errorf("after %d steps, the upload has %q when the requests go on", steps, text)
		}
		r.endsWith(want, lateWrites)
	}
}

func TestOldDirectoriesThatAnInstallHasLeftGoWithTheNext(t *testing.T) {
	r := aged(t)
	sum := r.prepare(edition("b"))
	r.step = func() error {
		if installed, _ := Installed(r.Dir); installed == sum {
			return context.Canceled
		}
		return nil
	}
	r.install(sum)
	r.anew()
	r.deploy(edition("c"))
	r.endsWith(edition("c"))
}

func TestADeletionOrPreparationThatWasCutOffLosesNothing(t *testing.T) {
	r := aged(t)
	job, err := r.Dir.OpenRoot("lib/a")
	r.ok(err)
	defer job.Close()
	r.install(r.prepare(edition("b")))
	r.ok(job.WriteFile("report", []byte("job"), 0o644))
	next := r.keep(r.list(edition("c")))
	for steps := 0; ; steps += 7 {
		cut := r.cutAfter(steps, func() {})
		err := r.Prepare(t.Context(), next)
		if err == nil {
			break
		}
		if !errors.Is(err, cut) {
			t.Fatal(err)
		}
	}
	r.anew()
	r.install(next)
	r.endsWith(edition("c"), files{"lib/a/report": "job"})
}

func TestADatabaseIsNeverExchanged(t *testing.T) {
	r := newRig(t)
	r.Roles.Static = true
	before, after := edition("a"), edition("b")
	before["lib/a/db"], after["lib/a/db"] = sqlite+"1", sqlite+"2"
	r.deploy(before)
	time.Sleep(2 * clockTick)
	sum := r.prepare(after)
	r.step = sync.OnceValue(func() error {
		r.write(files{"lib/a/db-wal": wal + "rows"})
		return nil
	})
	r.install(sum, "lib/a/db")
	r.endsWith(after, files{"lib/a/db": sqlite + "1", "lib/a/db-wal": wal + "rows"})
}

func TestFilesMoveOneByOneWhereAnExchangeIsRefused(t *testing.T) {
	r := newRig(t)
	r.border("lib")
	r.deploy(edition("a"))
	time.Sleep(2 * clockTick)
	r.install(r.prepare(edition("b")))
	r.endsWith(edition("b"))
}

// Release 0.8.0 numbers what it stages, and leaves no notes.
func TestAnInstallOfTheLastVersionIsFinished(t *testing.T) {
	r := aged(t)
	old, err := r.Dir.ReadFile(StateFile)
	r.ok(err)
	m := r.list(edition("b"))
	line, sum := m.Encode()
	r.keep(m)
	manifests := string(old[len(sum) : len(old)-len("{}\n")])
	r.write(files{StateFile: manifests + string(line) + "\n{}\n", "pages/1": "b1", stagingDir + "/2": "b2", nextDir + "/" + sum + "/0/1": "b1"})
	for _, name := range []string{stagingDir, nextDir, path.Join(nextDir, sum)} {
		r.ok(os.Chmod(filepath.Join(r.mount, "apps/shop", name), 0o700))
	}
	r.install(sum)
	r.endsWith(edition("b"))
}
