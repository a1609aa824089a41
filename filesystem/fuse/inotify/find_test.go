package inotify_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
)

// watchProc watches /proc, which has the major number 0 as FUSE does.
func watchProc(t testing.TB) (f *inotify.Finder, ino honeyant.Ino, stop func()) {
	var s unix.Stat_t
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC)
	if err == nil {
		err = unix.Stat("/proc/self/fdinfo", &s)
	}
	if err == nil {
		_, err = unix.InotifyAddWatch(fd, "/proc/self/fdinfo", unix.IN_MOVED_TO|unix.IN_OPEN)
	}
	if err != nil {
		t.Fatal(err)
	}
	ino = honeyant.Ino(s.Ino)
	f = &inotify.Finder{Minor: unix.Minor(s.Dev), Limit: 10, Want: func(i honeyant.Ino) bool { return i == ino }}
	return f, ino, func() { _ = unix.Close(fd) } // only read
}

func TestFind(t *testing.T) {
	f, ino, stop := watchProc(t)
	user := uint32(os.Geteuid())
	want := inotify.Watch{Mask: unix.IN_MOVED_TO, OnlyMoves: true, By: []inotify.Watcher{{User: user}, {User: user, Process: int32(os.Getpid())}}}
	if all, _ := f.Find(); !reflect.DeepEqual(all, inotify.Watches{ino: want}) {
		t.Errorf("found %v", all)
	}
	other := inotify.Finder{Minor: f.Minor + 1, Limit: 10, Want: f.Want}
	if all, _ := other.Find(); len(all) != 0 {
		t.Errorf("on another file system: %v", all)
	}
	stop()
	if all, _ := f.Find(); len(all) != 0 {
		t.Errorf("after its end: %v", all)
	}
}

// Each process gets its watch by inheritance, and is its only holder at the search.
func TestFindInNewProcesses(t *testing.T) {
	dir, err := os.Open("/proc/self/fdinfo") // keeps its inode number between the watches
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	f, _, stop := watchProc(t)
	stop()
	for i := range 50 {
		fd, err := unix.InotifyInit1(unix.IN_CLOEXEC)
		if err == nil {
			_, err = unix.InotifyAddWatch(fd, "/proc/self/fdinfo", unix.IN_CREATE)
		}
		if err != nil {
			t.Fatal(err)
		}
		watch, child := os.NewFile(uintptr(fd), "inotify"), exec.Command("sleep", "600")
		child.ExtraFiles = []*os.File{watch}
		if err := errors.Join(child.Start(), watch.Close()); err != nil {
			t.Fatal(err)
		}
		living, _ := f.Find()
		_, _ = child.Process.Kill(), child.Wait() // the error is the kill
		if ended, _ := f.Find(); len(living) != 1 || len(ended) != 0 {
			t.Fatalf("process %d: found %v, and %v after its end", i, living, ended)
		}
	}
}

func BenchmarkFind(b *testing.B) {
	f, _, stop := watchProc(b)
	defer stop()
	_, first := f.Find()
	var sum float64
	for b.Loop() {
		time.Sleep(200 * time.Millisecond) // as the daemon does
		_, cost := f.Find()
		sum += cost.Seconds()
	}
	pids, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	b.ReportMetric(float64(len(pids)), "processes")
	b.ReportMetric(first.Seconds()*1e3, "first-cpu-ms")
	b.ReportMetric(sum*1e3/float64(b.N), "cpu-ms/op")
}
