package fuse_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A program works in a directory while another machine saves files beside and above it.
func TestWorkingDirectoryKeepsItsName(t *testing.T) {
	d := serve(t, 2, notCalm)
	project := filepath.Join(d.paths[0], "home/project")
	succeed(t, os.MkdirAll(project, 0o755))
	saved := make(chan struct{})
	var program sync.WaitGroup
	program.Go(func() {
		runtime.LockOSThread() // for good: the thread has a working directory of its own
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			t.Error(err)
			return
		}
		defer unix.Chdir("/")
		for err := unix.Chdir(project); ; {
			select {
			case <-saved:
				return
			default:
			}
			if at, failed := unix.Getwd(); at != project || err != nil {
				t.Errorf("getcwd: %q, %v, %v", at, failed, err)
				return
			}
		}
	})
	for i := range 50 {
		facts(project)
		succeed(t, saveByRename(filepath.Join(d.paths[1], []string{"home/note", "note"}[i%2])))
		facts(filepath.Join(d.paths[0], "home/note"))
	}
	close(saved)
	program.Wait()
}

// A container's volume is a bind mount, and may have others inside. Without cached names, this page
// takes five requests for each stat.
func TestNamesAreCachedInABoundDirectory(t *testing.T) {
	const stats = 70
	d, volume := serve(t, 1), t.TempDir()
	app := filepath.Join(d.paths[0], "volumes/app")
	succeed(t, os.MkdirAll(app+"/a/b/c/d", 0o755), os.Mkdir(app+"/secrets", 0o755))
	for i := range stats {
		succeed(t, os.WriteFile(fmt.Sprint(app, "/a/b/c/d/", i), nil, 0o644))
	}
	bindHere(t, app, volume)
	bindHere(t, t.TempDir(), volume+"/secrets")
	page := func() {
		for i := range stats {
			succeed(t, unix.Stat(fmt.Sprint(volume, "/a/b/c/d/", i), new(unix.Stat_t)))
		}
	}
	time.Sleep(2 * time.Second) // as between two visitors: every timeout runs out
	until(t, "a page takes a quarter of those requests", func() bool {
		requests, text := settled(d.requests(page))
		t.Log(text)
		return requests <= stats*5/4
	})
}

// The kernel takes a name's timeout along to the directory that it moves the name to.
func TestNameThatWasRenamedHereChangesElsewhere(t *testing.T) {
	d := serve(t, 2, notCalm)
	here, there := d.paths[0], d.paths[1]
	succeed(t, os.Mkdir(here+"/from", 0o755), os.Mkdir(here+"/to", 0o755))
	for _, name := range []string{"/short", "/" + strings.Repeat("long", 63)} {
		succeed(t, os.WriteFile(here+"/from"+name, nil, 0o644), os.Link(here+"/from"+name, here+name))
		facts(here + "/from" + name)
		succeed(t, os.Rename(here+"/from"+name, here+"/to"+name), os.Remove(there+"/to"+name))
		if got := facts(here + "/to" + name); got != unix.ENOENT.Error() {
			t.Errorf("a name that another machine has removed: %s", got)
		}
		succeed(t, os.Link(there+name, there+"/to"+name))
		if got, want := facts(here+"/to"+name), facts(there+name); got != want {
			t.Errorf("a name that another machine has made: %s, want %s", got, want)
		}
	}
}
