package inotify

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func kernelCaches(p *pair) {
	page := os.Getpagesize()
	p.must(os.WriteFile(filepath.Join(p.there, "mapped"), make([]byte, 2*page), 0o644))
	o := p.inotifywait()
	f, err := os.OpenFile(filepath.Join(p.here, "mapped"), os.O_RDWR, 0)
	p.must(err)
	defer f.Close()
	memory, err := unix.Mmap(int(f.Fd()), 0, 2*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	p.must(err)
	defer unix.Munmap(memory)
	copy(memory[page:], "dirty")
	p.sh(p.there, "printf more >>mapped")
	o.await("MODIFY mapped")
	text := make([]byte, page+9)
	if n, _ := f.ReadAt(text, int64(page)); n != page+4 || !bytes.HasPrefix(text, []byte("dirty")) || string(text[page:n]) != "more" {
		p.Errorf("read %d bytes: %q...%q", n, text[:5], text[page:])
	}
	p.must(unix.Msync(memory, unix.MS_SYNC))
	if got := p.sh(p.there, "tr -d '\\0' <mapped"); got != "dirtymore" {
		p.Errorf("the other machine reads %q", got)
	}

	// Lookups race with the echoes, and must find neither a phantom nor a wrong absence.
	stat := p.sh(p.there, "mkdir new; for i in $(seq 30); do echo $i >new/$i; done; mv new/* .; stat -c '%i %s %y %z' [0-9]*")
	o.until("last file", func() bool {
		if got := p.sh(p.here, "stat -c '%i %s %y %z' $(seq 30)"); !sameLines(got, stat) {
			p.Fatalf("this machine has\n%s\nwant\n%s", got, stat)
		}
		return len(slices.DeleteFunc(o.lines(), func(l string) bool { return !strings.HasPrefix(l, "CLOSE_WRITE") })) >= 30
	})
	p.sh(p.there, "rm [0-9]*")
	o.until("last deletion", func() bool {
		p.sh(p.here, "for i in $(seq 30); do if test -e $i; then exit 1; fi; done")
		return len(slices.DeleteFunc(o.lines(), func(l string) bool { return !strings.HasPrefix(l, "DELETE") })) >= 30
	})
}

func sameLines(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.Lines(a+"\n")), slices.Sorted(strings.Lines(b+"\n")))
}

// helper returns the watching daemon's helper, or 0.
func (p *pair) helper() int {
	for _, pid := range p.watcher.Programs() {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
		if strings.HasSuffix(string(line), "\x00echo\x00") {
			return pid
		}
	}
	return 0
}

// holdHelper stops the helper, and waits until change has made the daemon send it a step. It uses
// ptrace: the kernel would end a stopped process with its daemon.
func (p *pair) holdHelper(o *output, change string) (resume func()) {
	runtime.LockOSThread()
	pid := p.helper()
	o.until("idle helper", func() bool { // it lets go of the mount
		links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
		return !slices.ContainsFunc(links, func(link string) bool { to, _ := os.Readlink(link); return to == "/" })
	})
	tasks, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	p.must(err)
	var threads []int
	for _, task := range tasks {
		thread, _ := strconv.Atoi(task.Name())
		p.must(errors.Join(unix.PtraceSeize(thread), unix.PtraceInterrupt(thread)))
		_, err := unix.Wait4(thread, nil, unix.WALL, nil)
		p.must(err)
		threads = append(threads, thread)
	}
	input, err := os.OpenFile(fmt.Sprintf("/proc/%d/fd/0", pid), os.O_RDONLY|unix.O_NONBLOCK, 0)
	p.must(err)
	defer input.Close()
	p.sh(p.there, change)
	o.until("step", func() bool {
		waiting, _ := unix.IoctlGetInt(int(input.Fd()), unix.TIOCINQ)
		return waiting > 0
	})
	return func() {
		defer runtime.UnlockOSThread()
		for _, thread := range threads {
			if unix.PtraceDetach(thread) != nil { // it has ended, and waits for its tracer
				go unix.Wait4(thread, nil, unix.WALL, nil)
			}
		}
	}
}

func nestedMounts(p *pair) {
	o := p.inotifywait()
	// The directories come while the daemon is busy with the file.
	resume := p.holdHelper(o, "touch first")
	p.sh(p.there, "mkdir -p outer/point cwd")
	point := filepath.Join(p.here, "outer/point")
	p.must(unix.Mount("nested", point, "tmpfs", 0, ""))
	defer unix.Unmount(point, unix.MNT_DETACH)
	p.sh(point, "touch inside")
	cwd, err := os.Open(filepath.Join(p.here, "cwd"))
	p.must(err)
	defer cwd.Close()
	resume()
	o.await("CREATE,ISDIR cwd")
	o.settle()
	if path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", cwd.Fd())); path != cwd.Name() {
		p.Errorf("an open directory is now %q", path)
	}
	p.sh(point, "test -e inside")
}

// The helper makes its mkdir when another daemon serves the mount.
func helperOutlives(p *pair) {
	p.c.Await(p.c.Machines[0], localcluster.IsWhole, 3)
	o := p.inotifywait()
	old := p.helper()
	resume := p.holdHelper(o, "mkdir ghost")
	p.watcher.Crash()
	p.sh(p.there, "rmdir ghost; echo x >meanwhile")
	p.watcher.Start()
	p.watcher.AwaitMount()
	resume()
	o.until("end of the helper", func() bool { return !slices.Contains(p.watcher.Programs(), old) })
	p.sh(p.here, "test ! -e ghost")
	o.await("CREATE meanwhile")
}

func helperHangs(p *pair) {
	o := p.inotifywait()
	p.must(unix.Kill(p.helper(), unix.SIGSTOP))
	p.sh(p.there, "echo x >a; rm mark1")
	p.sh(p.here, "cat a; mkdir mine")
	o.until("events", func() bool {
		return slices.Contains(o.lines(), "DELETE mark1") && slices.Contains(o.lines(), "CLOSE_WRITE,CLOSE a")
	})
}

func flood(p *pair) {
	o := p.inotifywait()
	stop := p.churn()
	echoing := func() {
		o.read += len(o.lines())
		o.until("events", func() bool { return len(o.lines()) > 0 })
	}
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGHUP} {
		echoing()
		if p.watcher.Signal(signal); !p.watcher.Exited(patience) {
			p.Fatalf("the daemon outlives %v", signal)
		}
		p.watcher.Start()
		p.watcher.AwaitMount()
	}
	echoing()
	p.must(unix.Unmount(p.watcher.Mount, 0))
	o.until("end of the connection", func() bool { return p.helper() == 0 })
	want := stop()
	p.watcher.OK("mount", p.watcher.Mount)
	for _, dir := range []string{p.here, p.there} {
		got := map[string]string{}
		entries, err := os.ReadDir(dir)
		p.must(err)
		for _, e := range entries {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			p.must(err)
			got[e.Name()] = string(text)
		}
		if delete(got, "mark1"); !maps.Equal(got, want) {
			p.Errorf("%s has %v, want %v", dir, got, want)
		}
	}
}

func switchedOff(p *pair) {
	p.watcher.Configure(func(c *config.Config) { c.Inotify = false })
	p.watcher.Stop()
	p.watcher.Start()
	p.watcher.AwaitMount()
	o := p.run("inotifywait", "-m", "-e", changes, "--format", "%e %f", p.here)
	o.await("Watches established.")
	p.sh(p.there, "mkdir theirs")
	time.Sleep(time.Second)
	p.sh(p.here, "mkdir mine")
	if got := o.await("CREATE,ISDIR mine"); len(got) != 1 || p.helper() != 0 {
		p.Errorf("heard %q; the helper is process %d", got, p.helper())
	}
}
