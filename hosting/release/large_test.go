package release

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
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

// endsWith compares the directory with several sets of files, of which the later ones win.
func (r *rig) endsWith(want ...files) {
	r.Helper()
	r.ok(r.DiscardPrepared())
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

// A bind mount, an export, a share link and a working directory all hold the directory's inode.
func TestAHeldDirectoryFollowsALargeDeployAndItsTakingBack(t *testing.T) {
	r := aged(t)
	first, _ := Installed(r.Dir)
	held, err := r.Dir.OpenRoot("lib/a")
	r.ok(err)
	defer held.Close()
	written := files{}
	follows := func(mark string) {
		t.Helper()
		if text, err := held.ReadFile("7"); string(text) != mark+"7" {
			t.Errorf("in edition %s, the holder reads %q: %v", mark, text, err)
		}
		r.ok(held.WriteFile("report-"+mark, []byte("job"), 0o644))
		written["lib/a/report-"+mark] = "job"
		r.endsWith(edition(mark), written)
	}
	r.install(r.prepare(edition("b")))
	follows("b")
	r.anew()
	r.install(first)
	follows("a")
}

func TestWhatTheApplicationDoesAfterThePreparationStays(t *testing.T) {
	r := aged(t)
	sum := r.prepare(edition("b"))
	r.overwrite("lib/a/7", "me")
	r.write(files{"lib/a/photo": "mine", "only-b/photo": "mine"})
	r.ok(r.Dir.RemoveAll("pages"))
	r.anew()
	r.install(sum, "lib/a/7")
	want := edition("b")
	delete(want, "pages/shared")
	r.endsWith(want, files{"lib/a/7": "me", "lib/a/photo": "mine", "only-b/photo": "mine"})
}

// lateWrites are those of a job, when an Install has already looked.
var lateWrites = files{"lib/a/7": "me", "lib/a/photo": "mine", "lib/new/deep/x": "mine", "lib/only-a/3": "me", "only-a/photo": "mine"}

func TestAPreparedInstallThatWasCutOffIsMendedEitherWay(t *testing.T) {
	cut := errors.New("the power has failed")
	for round, ended := 0, false; !ended; round++ {
		r := aged(t)
		first, _ := Installed(r.Dir)
		sum := r.prepare(edition("b"))
		r.anew()
		var left atomic.Int64
		left.Store(int64(round * 15))
		write := sync.OnceFunc(func() { r.write(lateWrites) })
		r.step = func() error {
			if write(); left.Add(-1) < 0 {
				return cut
			}
			return nil
		}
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
		r.endsWith(want, lateWrites)
	}
}

func TestADatabaseThatAJobOpensDuringAPreparedInstallStays(t *testing.T) {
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

func TestAPreparedInstallPassesTheBorderOfAQuota(t *testing.T) {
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

// Entries beyond the first shelf wait in directories of their own.
func TestAnInstallFromSeveralShelvesIsMendedAfterACut(t *testing.T) {
	wide := func(mark string) files {
		all := files{"b/link": "->" + mark, "c/only-" + mark + "/deep/0": mark, "c/0": mark}
		for i := range shelfSize {
			all[fmt.Sprint("a/", i)], all[fmt.Sprint("d/", i)] = mark, mark
		}
		all["d/link"] = "->" + mark // so it needs two shelves
		return all
	}
	r := newRig(t)
	r.deploy(wide("a"))
	sum := r.prepare(wide("b"))
	for _, shelf := range []string{"1", "wide1-0", "wide1-1"} {
		_, err := r.Dir.Stat(path.Join(r.preparedName(sum), shelf))
		r.ok(err)
	}
	cut := errors.New("the power has failed")
	var steps atomic.Int64
	r.step = func() error {
		if steps.Add(1) > shelfSize/2 {
			return cut
		}
		return nil
	}
	if _, err := r.Install(t.Context(), sum); !errors.Is(err, cut) {
		t.Fatal(err)
	}
	r.anew()
	r.install(sum)
	r.endsWith(wide("b"))

	sum = r.prepare(wide("c"))
	r.write(files{"c/only-c/photo": "mine"})
	r.ok(r.Store.Prune(map[string]bool{sum: true}))
	r.install(sum)
	r.endsWith(wide("c"), files{"c/only-c/photo": "mine"})
}
