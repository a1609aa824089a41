package daemon

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
)

// exitDeadline is well below the minute after which a holder frees a daemon by ending its mounts.
const exitDeadline = 20 * time.Second

// stalledPush is a stopped daemon, and a push of pages that waits for one of its READs.
type stalledPush struct {
	*process
	file    *os.File
	pids    []int        // of the machine
	readers func() error // ends the readers, and returns their first error
}

func frameOf(b byte) []byte { return bytes.Repeat([]byte{b}, honeyant.FrameSize) }

const pushedFrames = 512

// stallPush reads single pages of the file f, which another mount has written, until a push waits.
func stallPush(t *testing.T, p *process, other string) *stalledPush {
	overwrite(t, other+"/f", 'a')
	file, err := open(p.path+"/f", unix.O_RDONLY)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	must(t, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_RANDOM))
	over := make(chan struct{})
	result := make(chan error, 1)
	go func() {
		var err error
		for n := int64(0); err == nil && !isOver(over); n++ {
			err = readNeighbours(file, n)
		}
		result <- err
	}()
	s := &stalledPush{process: p, file: file, pids: p.m.Pids()}
	s.readers = sync.OnceValue(func() error {
		select {
		case err := <-result:
			return err
		case <-time.After(exitDeadline):
			t.Error("the reader hangs")
			return nil
		}
	})
	defer close(over)
	t.Cleanup(func() {
		if t.Failed() {
			unix.Unmount(p.path, unix.MNT_FORCE)
		}
	})
	for began := time.Now(); time.Since(began) < time.Minute; {
		p.m.Signal(syscall.SIGSTOP)
		if s.waitsAfter(5*time.Millisecond) && s.waitsAfter(200*time.Millisecond) {
			return s
		}
		p.m.Signal(syscall.SIGCONT)
		<-time.After(5 * time.Millisecond)
	}
	t.Fatal("no push ever waits")
	return nil
}

// readNeighbours requests two pages of each of four frames at once. The frames lie far apart, and
// take turns, so that the daemon does not read ahead.
func readNeighbours(file *os.File, round int64) error {
	const frames, apart = 4, pushedFrames / 4 * honeyant.FrameSize
	fd := int(file.Fd())
	unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED)
	var at int64
	for _, inFrame := range []int64{32 << 10, 8 << 10} {
		for n := range int64(frames) {
			at = n*apart + round*honeyant.FrameSize%apart + inFrame
			unix.Fadvise(fd, at, 1, unix.FADV_WILLNEED)
		}
	}
	_, err := file.ReadAt(make([]byte, 1), at)
	return err
}

// waitsAfter pauses, and reports whether a thread of the machine then waits for a page in a write.
func (s *stalledPush) waitsAfter(pause time.Duration) bool {
	<-time.After(pause)
	return slices.ContainsFunc(s.pids, func(pid int) bool {
		stacks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stack", pid))
		return slices.ContainsFunc(stacks, func(path string) bool {
			raw, _ := os.ReadFile(path)
			stack := string(raw)
			// Some kernels leave the sleeping function out of a stack.
			forPage := strings.Contains(stack, "_bit") || strings.Contains(stack, "__filemap_get_folio")
			return strings.Contains(stack, "fuse_dev_write") && forPage && !strings.Contains(stack, "inval")
		})
	})
}

func overwrite(t *testing.T, path string, b byte) {
	f, err := open(path, unix.O_WRONLY|unix.O_CREAT)
	must(t, err)
	_, err = f.Write(bytes.Repeat(frameOf(b), pushedFrames))
	must(t, err, f.Sync(), f.Close())
}

func expectFrames(t *testing.T, f *os.File, b byte) {
	t.Helper()
	got := make([]byte, pushedFrames*honeyant.FrameSize)
	_, err := f.ReadAt(got, 0)
	must(t, err)
	if wrong := len(got) - bytes.Count(got, []byte{b}); wrong > 0 {
		t.Errorf("%d bytes are not %q", wrong, b)
	}
}

func (s *stalledPush) killDaemon() {
	s.ended = s.m.Daemon()
	s.m.Signal(syscall.SIGKILL)
	if !s.m.Exited(exitDeadline) {
		s.t.Fatal("the daemon outlives SIGKILL")
	}
}

// No signal ends the wait of a push. The daemon must exit all the same, and the next one must not
// serve the old bytes that the push carries.
func TestMountsOutliveAKillDuringAPush(t *testing.T) {
	all := newProcesses(t, 3, nil)
	s := stallPush(t, all[2], all[0].path)
	s.killDaemon()
	overwrite(t, all[0].path+"/f", 'b')
	s.start()
	must(t, s.readers())
	expectFrames(t, s.file, 'b')
}

// A holder that is killed in that wait keeps the connection open, and nobody can answer on it.
func TestMountReturnsAfterItsHolderIsKilledDuringAPush(t *testing.T) {
	all := newProcesses(t, 3, nil)
	s := stallPush(t, all[2], all[0].path)
	programs := s.m.Programs()
	holders := slices.DeleteFunc(s.m.Pids(), func(pid int) bool { return pid == s.m.Daemon().Pid() || slices.Contains(programs, pid) })
	s.killDaemon()
	must(t, syscall.Kill(holders[0], syscall.SIGKILL))
	if !s.waitsAfter(200 * time.Millisecond) {
		t.Fatal("the kill has ended the wait")
	}
	s.start()
	t.Log("the reader gets:", s.readers())
	if t.Failed() {
		return
	}
	again, err := open(s.path+"/f", unix.O_RDONLY)
	must(t, err)
	defer again.Close()

	s.end(syscall.SIGKILL) // the new mount has a holder again
	s.start()
	expectFrames(t, again, 'a')
}
