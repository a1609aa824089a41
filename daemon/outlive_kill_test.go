package daemon

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/daemon/mounts"
)

// kills is how often a test ends the daemon.
func kills() int {
	if n, err := strconv.Atoi(os.Getenv("HONEYANT_KILLS")); err == nil {
		return n
	}
	return 3
}

// job is something that goes on while the daemon is killed, until over; then check looks at what it
// has left.
type job struct {
	name  string
	run   func(dir string, over <-chan struct{}) error
	check func(dir string) error
}

func isOver(over <-chan struct{}) bool {
	select {
	case <-over:
		return true
	default:
		return false
	}
}

// open is os.OpenFile without Go's poller.
func open(path string, flags int) (*os.File, error) {
	fd, err := unix.Open(path, flags|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return os.NewFile(uintptr(fd), path), nil
}

// copiedFiles writes one large file, as cp does, and never syncs.
func copiedFiles() job {
	const block = 200_000 // so that writes straddle buffers
	sum, size := sha256.New(), 0
	r := rand.NewChaCha8([32]byte{1})
	return job{"a copy", func(dir string, over <-chan struct{}) (err error) {
		f, err := open(filepath.Join(dir, "large"), unix.O_CREAT|unix.O_WRONLY|unix.O_APPEND)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		p := make([]byte, block)
		for pace := time.Tick(20 * time.Millisecond); !isOver(over); <-pace {
			if _, err := r.Read(p); err != nil {
				return err
			}
			if _, err := f.Write(p); err != nil {
				return err
			}
			sum.Write(p)
			size += block
		}
		return nil
	}, func(dir string) error {
		f, err := open(filepath.Join(dir, "large"), unix.O_RDONLY)
		if err != nil {
			return err
		}
		defer f.Close()
		got := sha256.New()
		if n, err := io.Copy(got, f); err != nil || n != int64(size) || !bytes.Equal(got.Sum(nil), sum.Sum(nil)) {
			return fmt.Errorf("%d bytes were written, %d are there, and they are others: %v", size, n, err)
		}
		return nil
	}}
}

// logs appends lines.
func logs() job {
	n := 0
	return job{"a log", func(dir string, over <-chan struct{}) (err error) {
		f, err := open(filepath.Join(dir, "lines"), unix.O_CREAT|unix.O_WRONLY|unix.O_APPEND)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		for ; !isOver(over); n++ {
			if _, err := fmt.Fprintf(f, "line %d\n", n); err != nil {
				return err
			}
		}
		return nil
	}, func(dir string) error {
		raw, err := os.ReadFile(filepath.Join(dir, "lines"))
		if err != nil {
			return err
		}
		var want bytes.Buffer
		for i := range n {
			fmt.Fprintf(&want, "line %d\n", i)
		}
		if !bytes.Equal(raw, want.Bytes()) {
			return fmt.Errorf("the log has %d bytes, and not the %d of %d lines", len(raw), want.Len(), n)
		}
		return nil
	}}
}

// files makes directories and files, renames and removes them, and keeps every fourth.
func files() job {
	n := 0
	name := func(dir string, i int) string { return filepath.Join(dir, "files", strconv.Itoa(i)) }
	return job{"small files", func(dir string, over <-chan struct{}) error {
		if err := os.Mkdir(filepath.Join(dir, "files"), 0o755); err != nil {
			return err
		}
		for ; !isOver(over); n++ {
			at := name(dir, n)
			if err := os.Mkdir(at, 0o755); err != nil {
				return err
			}
			f, err := open(at+"/new", unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY)
			if err != nil {
				return err
			}
			_, err = f.WriteString(strconv.Itoa(n))
			if err := errors.Join(err, f.Close(), os.Rename(at+"/new", at+"/file")); err != nil {
				return err
			}
			if n%4 != 0 {
				if err := errors.Join(os.Remove(at+"/file"), os.Remove(at)); err != nil {
					return err
				}
			}
		}
		return nil
	}, func(dir string) error {
		all, err := os.ReadDir(filepath.Join(dir, "files"))
		if err != nil || len(all) != (n+3)/4 {
			return fmt.Errorf("%d directories are there, and not %d: %w", len(all), (n+3)/4, err)
		}
		for i := 0; i < n; i += 4 {
			if raw, err := os.ReadFile(name(dir, i) + "/file"); string(raw) != strconv.Itoa(i) {
				return fmt.Errorf("file %d says %q, %w", i, raw, err)
			}
		}
		return nil
	}}
}

// editor keeps a file open, overwrites and truncates it at random, and reads it back.
func editor() job {
	var want []byte
	check := func(dir string) error {
		if got, err := os.ReadFile(dir + "/text"); !bytes.Equal(got, want) {
			return fmt.Errorf("its %d bytes differ from the %d that were written: %v", len(got), len(want), err)
		}
		return nil
	}
	return job{"an editor", func(dir string, over <-chan struct{}) error {
		f, err := open(dir+"/text", unix.O_CREAT|unix.O_RDWR)
		for pace, n := time.Tick(2*time.Millisecond), 0; err == nil && !isOver(over); n++ {
			<-pace
			switch at := rand.IntN(len(want) + 1); rand.IntN(100) {
			case 0:
				want, err = want[:at], f.Truncate(int64(at))
			case 1:
				err = f.Sync()
			case 2, 3:
				err = check(dir)
			default:
				p := bytes.Repeat([]byte{byte(n)}, 1+rand.IntN(30000))
				want = append(want, p[copy(want[at:], p):]...)
				_, err = f.WriteAt(p, int64(at))
			}
		}
		return errors.Join(err, f.Close())
	}, check}
}

// sharedLog appends from two machines in turn, so that the leader places each line.
func sharedLog(t *testing.T, dirs ...string) job {
	var want bytes.Buffer
	var all []*os.File
	for _, dir := range dirs {
		f, err := open(dir+"/shared", unix.O_CREAT|unix.O_WRONLY|unix.O_APPEND)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		all = append(all, f)
	}
	return job{"a shared log", func(_ string, over <-chan struct{}) (err error) {
		for n := 0; err == nil && !isOver(over); n++ {
			_, err = fmt.Fprintln(io.MultiWriter(all[n%len(all)], &want), n)
		}
		return err
	}, func(dir string) error {
		if got, err := os.ReadFile(dir + "/shared"); !bytes.Equal(got, want.Bytes()) {
			return fmt.Errorf("its %d bytes differ from the %d that were written: %v", len(got), want.Len(), err)
		}
		return nil
	}}
}

// work starts jobs on the mount. The result stops them and checks their files through a mount.
func (p *process) work(jobs ...job) (finish func(dir string)) {
	over := make(chan struct{})
	var running sync.WaitGroup
	stop := sync.OnceFunc(func() { close(over); running.Wait() })
	for _, one := range jobs {
		running.Go(func() {
			if err := one.run(p.path, over); err != nil {
				p.t.Errorf("%s: %v", one.name, err)
			}
		})
	}
	p.t.Cleanup(stop)
	return func(dir string) {
		stop()
		for _, one := range jobs {
			if err := one.check(dir); err != nil {
				p.t.Errorf("%s: %v", one.name, err)
			}
		}
	}
}

// Programs wait while the daemon is killed, even during its recovery. None gets an error, and
// another machine finds all they wrote, synced or not. `make suite NAME=kills` adds PostgreSQL.
func TestMountsOutliveKills(t *testing.T) {
	all := newProcesses(t, 3, nil)
	p, other := all[0], all[1].path
	u, release := p.use(), p.waitForLock()
	jobs := []job{copiedFiles(), logs(), files(), editor(), sharedLog(t, p.path, other)}
	if os.Getenv("HONEYANT_POSTGRES") != "" {
		jobs = append(jobs, bank(t, p.path))
	}
	finish := p.work(jobs...)
	for n := range kills() {
		<-time.After(rand.N(1500 * time.Millisecond))
		u.write(fmt.Sprintln("before kill", n))
		if n%5 == 2 {
			p.killTwice(mounts.LeasesLast + rand.N(300*time.Millisecond))
		}
		p.end(syscall.SIGKILL)
		p.start()
		if t.Failed() {
			t.Fatalf("after kill %d", n+1)
		}
	}
	u.check("the kills")
	release()
	finish(other)
}
