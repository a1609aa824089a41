package fuse_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOneWorkerTakesAJob: programs on two nodes claim jobs by renaming them to the same name, and
// only one of them is told that it has got it.
func TestOneWorkerTakesAJob(t *testing.T) { withAndWithoutProc(t, oneWorkerTakesAJob) }

func withAndWithoutProc(t *testing.T, test func(*testing.T, *daemon)) {
	t.Run("known threads", func(t *testing.T) { test(t, serve(t, 2)) })
	t.Run("own PID namespace", func(t *testing.T) { test(t, serve(t, 2, ownPIDs)) })
}

func oneWorkerTakesAJob(t *testing.T, d *daemon) {
	const jobs = 200
	for _, dir := range []string{"todo", "doing"} {
		if err := os.Mkdir(filepath.Join(d.paths[0], dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	var got [2][jobs]bool
	for round := range 2 { // the second time the kernels know the names that jobs get
		for n := range jobs {
			if err := os.WriteFile(filepath.Join(d.paths[0], "todo", fmt.Sprint(n)), []byte("work"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		var workers sync.WaitGroup
		for w, path := range d.paths {
			workers.Go(func() {
				if _, err := os.ReadDir(filepath.Join(path, "todo")); err != nil {
					t.Error(err)
				}
				for n := range jobs {
					name := fmt.Sprint(n)
					err := unix.Rename(filepath.Join(path, "todo", name), filepath.Join(path, "doing", name))
					if got[w][n] = err == nil; err != nil && err != unix.ENOENT {
						t.Errorf("round %d, job %d: %v", round, n, err)
					}
				}
			})
		}
		workers.Wait()
		both, none := 0, 0
		for n := range jobs {
			switch {
			case got[0][n] && got[1][n]:
				both++
			case !got[0][n] && !got[1][n]:
				none++
			}
			for _, path := range d.paths {
				if _, err := os.ReadFile(filepath.Join(path, "doing", fmt.Sprint(n))); err != nil {
					t.Error(err)
				}
			}
			if err := os.Remove(filepath.Join(d.paths[n%2], "doing", fmt.Sprint(n))); err != nil {
				t.Error(err)
			}
		}
		if both+none > 0 {
			t.Errorf("round %d: of %d jobs %d were taken by both workers, %d by none", round, jobs, both, none)
		}
	}
}

// While a worker renames a job, another program on its machine looks at the job's new name.
func TestOneWorkerTakesAWatchedJob(t *testing.T) { withAndWithoutProc(t, oneWorkerTakesAWatchedJob) }

func oneWorkerTakesAWatchedJob(t *testing.T, d *daemon) {
	todo, doing := "/todo/job", "/doing/job"
	succeed(t, os.Mkdir(d.paths[0]+"/todo", 0o755), os.Mkdir(d.paths[0]+"/doing", 0o755), os.WriteFile(d.paths[0]+doing, nil, 0o644))
	var over atomic.Bool
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer over.Store(true)
	for _, path := range d.paths {
		watchers.Go(func() {
			for !over.Load() {
				_ = unix.Stat(path+doing, new(unix.Stat_t)) // only its lookup matters
			}
		})
	}
	for n := range 300 {
		succeed(t, os.WriteFile(d.paths[n%2]+todo, nil, 0o644))
		var got [2]error
		var workers sync.WaitGroup
		for w, path := range d.paths {
			workers.Go(func() { got[w] = unix.Rename(path+todo, path+doing) })
		}
		if workers.Wait(); got != [2]error{nil, unix.ENOENT} && got != [2]error{unix.ENOENT, nil} {
			t.Errorf("job %d: the workers got %v", n, got)
		}
	}
	t.Log(d.ask("kept"))
}

// A path that exists is found by every call, however another machine has renamed its parts.
func TestPathsRenamedElsewhere(t *testing.T) {
	d := serve(t, 2)
	rename := func(from, to string) func(string) error {
		return func(top string) error { return unix.Rename(top+from, top+to) }
	}
	calls := map[string]func(top string) error{
		"stat":   func(top string) error { return unix.Stat(top+"/A/B/F", new(unix.Stat_t)) },
		"chmod":  func(top string) error { return unix.Chmod(top+"/A/B/F", 0o600) },
		"unlink": func(top string) error { return unix.Unlink(top + "/A/B/F") },
		"mkdir":  func(top string) error { return unix.Mkdir(top+"/A/B/D/new", 0o755) },
		"inotify, which the kernel does not try again": func(top string) error {
			fd, err := unix.InotifyInit1(unix.IN_CLOEXEC)
			if err == nil {
				defer unix.Close(fd)
				_, err = unix.InotifyAddWatch(fd, top+"/A/B/F", unix.IN_MODIFY)
			}
			return err
		},
		"rename a file":               rename("/A/B/F", "/x/f"),
		"rename a directory":          rename("/A/B/D", "/x/new"),
		"rename onto a directory":     rename("/x/y", "/A/B/D"),
		"rename to a name on the way": rename("/A/B/F", "/A/B/A"),
		"rename a directory twice": func(top string) error {
			return errors.Join(rename("/A/B/D", "/A/new")(top), rename("/A/new", "/new")(top))
		},
	}
	for name, call := range calls {
		here, there := filepath.Join(d.paths[0], name), filepath.Join(d.paths[1], name)
		succeed(t, os.MkdirAll(here+"/a/b", 0o755), os.MkdirAll(here+"/x/d", 0o755), os.Mkdir(here+"/x/y", 0o755), os.WriteFile(here+"/a/b/f", nil, 0o644))
		for _, move := range [][2]string{{"/a", "/A"}, {"/A/b", "/A/B"}, {"/A/B/f", "/A/B/F"}, {"/x/d", "/A/B/D"}} {
			succeed(t, unix.Rename(there+move[0], there+move[1]))
		}
		if err := call(here); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// cp and mv open their target directory with O_PATH, which sends no request after the lookup.
func TestDescriptorOfADirectoryThatWasRenamedElsewhere(t *testing.T) {
	withAndWithoutProc(t, func(t *testing.T, d *daemon) {
		here, there := d.paths[0], d.paths[1]
		succeed(t, os.Mkdir(here+"/old", 0o755), os.WriteFile(here+"/moved", nil, 0o644), os.Rename(there+"/old", there+"/new"))
		dir := int(openFor(t, here+"/new", unix.O_PATH|unix.O_DIRECTORY).Fd())
		copied, err := unix.Openat(dir, "copied", unix.O_CREAT|unix.O_WRONLY, 0o644)
		succeed(t, err, unix.Close(copied))
		before, err := os.ReadDir(here + "/new")
		succeed(t, err, unix.Renameat(unix.AT_FDCWD, here+"/moved", dir, "moved"))
		after, err := os.ReadDir(here + "/new")
		if len(before) != 1 || len(after) != 2 || facts(here+"/new") != facts(there+"/new") {
			t.Errorf("the directory has %v, then %v, %v: %s", before, after, err, facts(here+"/new"))
		}
	})
}
