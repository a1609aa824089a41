package fuse_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse"
)

// stalledWrite writes up to two pages at the start of f, and runs meanwhile when the kernel has
// copied the first into its cache but sent nothing. For that, the second page is mapped from a file
// of slow, which is stopped. A busy machine holds a write at the same point.
func stalledWrite(t *testing.T, slow *daemon, f *os.File, size int, meanwhile func()) (data []byte) {
	t.Helper()
	page := os.Getpagesize()
	data = bytes.Repeat([]byte("b"), size)
	path := filepath.Join(slow.paths[0], fmt.Sprint(rand.Uint64()))
	succeed(t, os.WriteFile(path, data, 0o644))
	fd := int(openFor(t, path, os.O_RDONLY).Fd())
	source, err := unix.Mmap(fd, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE)
	succeed(t, err)
	defer unix.Munmap(source)
	source[0] = data[0] // makes the first page private, so that it stays
	succeed(t, unix.Madvise(source[page:], unix.MADV_DONTNEED), unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED))

	succeed(t, slow.cmd.Process.Signal(unix.SIGSTOP))
	defer slow.cmd.Process.Signal(unix.SIGCONT)
	var stopped unix.WaitStatus
	_, err = unix.Wait4(slow.cmd.Process.Pid, &stopped, unix.WUNTRACED, nil)
	succeed(t, err)
	thread, written := make(chan int), make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread <- unix.Gettid()
		_, err := f.WriteAt(source, 0)
		written <- err
	}()
	status := fmt.Sprintf("/proc/self/task/%d/status", <-thread)
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		if raw, _ := os.ReadFile(status); bytes.Contains(raw, []byte("\nState:\tD")) {
			break
		}
		if len(written) > 0 || time.Now().After(end) {
			t.Fatal("the write does not wait for its second page")
		}
	}
	meanwhile()
	succeed(t, slow.cmd.Process.Signal(unix.SIGCONT), <-written)
	return data
}

// looks are the ways in which a thread can make the kernel update or load a file.
var looks = map[string]func(t *testing.T, f *os.File){
	"stat": func(t *testing.T, f *os.File) {
		_, err := f.Stat()
		succeed(t, err)
	},
	"stat by name": func(t *testing.T, f *os.File) {
		_, err := os.Stat(f.Name())
		succeed(t, err)
	},
	"list": func(t *testing.T, f *os.File) {
		_, err := os.ReadDir(filepath.Dir(f.Name()))
		succeed(t, err)
	},
	"stat and read": func(t *testing.T, f *os.File) {
		_, err := f.Stat()
		succeed(t, err)
		_, err = f.ReadAt(make([]byte, 10), 0)
		succeed(t, err)
	},
	"open and read": func(t *testing.T, f *os.File) {
		_, err := openFor(t, f.Name(), os.O_RDWR).ReadAt(make([]byte, 10), 0)
		succeed(t, err)
	},
	"lock and map": func(t *testing.T, f *os.File) {
		succeed(t, lockKinds["flock"](f, true))
		mapped, err := unix.Mmap(int(f.Fd()), 0, 10, unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
		succeed(t, err, unix.Munmap(mapped))
	},
}

// pasts are what may have happened to a file of 100 pages that is open here and there. Each returns
// the descriptor to write through.
var pasts = map[string]func(t *testing.T, here, there *os.File) *os.File{
	"written here": func(t *testing.T, here, _ *os.File) *os.File {
		for range 2 {
			_, err := here.WriteAt([]byte("a"), 0)
			succeed(t, err)
			looks["stat and read"](t, here)
		}
		return here
	},
	"written there": func(t *testing.T, here, there *os.File) *os.File {
		_, err := there.WriteAt([]byte("a"), 0)
		succeed(t, err, there.Sync())
		return here
	},
	"grown there": func(t *testing.T, here, there *os.File) *os.File {
		succeed(t, here.Truncate(50), here.Sync(), there.Truncate(100), there.Sync())
		return here
	},
	"shrunk there": func(t *testing.T, here, there *os.File) *os.File {
		succeed(t, there.Truncate(100), there.Sync())
		return here
	},
	"shrunk there, then locked": func(t *testing.T, here, there *os.File) *os.File {
		succeed(t, there.Truncate(100), there.Sync(), lockKinds["OFD"](here, true))
		return here
	},
	"shrunk there, then opened": func(t *testing.T, here, there *os.File) *os.File {
		succeed(t, here.Close(), there.Truncate(100), there.Sync())
		return openFor(t, here.Name(), os.O_RDWR)
	},
}

// A thread that looks at a file changes nothing in another thread's write.
func TestWriteSurvivesALook(t *testing.T) {
	page, slow := os.Getpagesize(), serve(t, 1)
	try := func(t *testing.T, d *daemon, past, look string, size int) {
		dir := fmt.Sprint(rand.Uint64())
		succeed(t, os.Mkdir(filepath.Join(d.paths[0], dir), 0o755))
		here := openFor(t, filepath.Join(d.paths[0], dir, "f"), os.O_RDWR|os.O_CREATE)
		replaceContent(t, here, bytes.Repeat([]byte("a"), 100*page))
		succeed(t, here.Sync())
		there := openFor(t, filepath.Join(d.paths[1], dir, "f"), os.O_RDWR)
		here = pasts[past](t, here, there)
		want := stalledWrite(t, slow, here, size, func() { looks[look](t, here) })
		expect := func(where string, f *os.File) {
			got, err := io.ReadAll(io.NewSectionReader(f, 0, int64(size)))
			if succeed(t, err); !bytes.Equal(got, want) {
				t.Errorf("%s, %d bytes of %d are the written ones", where, bytes.Count(got, want[:1]), size)
			}
		}
		if size%page == 0 { // a mapping asks nothing first
			mapped, err := unix.Mmap(int(here.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
			if succeed(t, err); !bytes.Equal(mapped, want) {
				t.Error("a mapping lacks written bytes")
			}
			succeed(t, unix.Munmap(mapped))
		}
		expect("here", here)
		succeed(t, here.Sync())
		expect("there", openFor(t, there.Name(), os.O_RDONLY))
	}
	for mode, env := range cacheModes {
		t.Run(mode, func(t *testing.T) {
			d := serve(t, 2, env...)
			for past := range pasts {
				for look := range looks {
					for _, size := range []int{2 * page, page + 10} {
						t.Run(fmt.Sprint(past, "/", look, "/", size), func(t *testing.T) { try(t, d, past, look, size) })
					}
				}
			}
		})
	}
}

// A daemon that may not open files by handle, as in most containers, nudges through the program's
// own descriptor.
func TestWriteSurvivesALookWithoutHandles(t *testing.T) {
	needFuse(t)
	runtime.LockOSThread() // for good: the thread loses the right, and its children with it
	succeed(t, unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_READ_SEARCH, 0, 0, 0))
	d := serve(t, 2)
	here := openFor(t, filepath.Join(d.paths[0], "f"), os.O_RDWR|os.O_CREATE)
	succeed(t, here.Truncate(1<<20), here.Sync())
	there := openFor(t, filepath.Join(d.paths[1], "f"), os.O_RDWR)
	succeed(t, there.Truncate(100), there.Sync())
	want := stalledWrite(t, serve(t, 1), here, 2*os.Getpagesize(), func() {
		_, err := here.Stat()
		succeed(t, err)
	})
	succeed(t, here.Sync())
	expectContent(t, openFor(t, there.Name(), os.O_RDONLY), want)
}

// The kernel ignores a nudge that a write overtakes. A thread that never stops writing must keep
// neither the old size nor a lock waiting.
func TestSizeFallsBesideABusyWriter(t *testing.T) {
	d := serve(t, 2, notCalm)
	here := openFor(t, filepath.Join(d.paths[0], "f"), os.O_RDWR|os.O_CREATE)
	there := openFor(t, filepath.Join(d.paths[1], "f"), os.O_RDWR)
	size := int64(0)
	stress(t, func() error {
		_, err := here.WriteAt([]byte("x"), 0)
		return err
	}, func() error {
		size = 10_000 + (size+7000)%20_000
		var known unix.Statx_t
		err := errors.Join(there.Truncate(size), there.Sync(), lockKinds["OFD"](here, true), lockKinds["OFD"](here, false),
			unix.Statx(int(here.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_SIZE, &known))
		if err == nil && known.Size != uint64(size) {
			err = fmt.Errorf("after a lock the kernel has the size %d, want %d", known.Size, size)
		}
		return err
	})
}

// No signal ends a nudge's wait for a reply. If the process that runs it is the last to have the
// device, its death must end the connection all the same.
func TestKillDuringANudge(t *testing.T) {
	for n := range 20 {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			d := serve(t, 2)
			here := openFor(t, filepath.Join(d.paths[0], "f"), os.O_RDWR|os.O_CREATE)
			there := openFor(t, filepath.Join(d.paths[1], "f"), os.O_RDWR)
			info, err := here.Stat()
			succeed(t, err, there.Truncate(1<<30))
			probing, ended := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(ended)
				for step := range int64(1 << 30) {
					if there.Truncate(1<<30-step) != nil {
						return
					}
					if _, err := here.Stat(); err != nil {
						return
					}
					if step == 10 {
						close(probing)
					}
				}
			}()
			select {
			case <-probing:
			case <-ended:
				t.Fatal("a call has failed before the kill")
			}
			time.Sleep(time.Duration(n) * 100 * time.Microsecond)
			hung := time.AfterFunc(20*time.Second, func() {
				t.Error("the daemon outlives SIGKILL", fuse.Abort(unix.Minor(info.Sys().(*syscall.Stat_t).Dev)))
			})
			defer hung.Stop()
			d.kill()
			<-ended
		})
	}
}
