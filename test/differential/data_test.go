package differential

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"

	"golang.org/x/sys/unix"
)

func (w *worker) open(slot, path string, flags int, mode uint32) error {
	fd, err := unix.Open(path, flags|unix.O_CLOEXEC, mode)
	if err != nil {
		return err
	}
	w.fds[slot] = fd
	return w.identify(fd, "")
}

func (w *worker) put(path string, data []byte, mode uint32) error {
	return w.with(path, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC, mode, func(fd int) error {
		return w.sayCount(unix.Write(fd, data))
	})
}

func (w *worker) read(size int, into func([]byte) (int, error)) error {
	data := make([]byte, size)
	n, err := into(data)
	if err == nil {
		w.sayBytes(data[:n])
	}
	return err
}

func (w *worker) readAll(fd int) error {
	var data []byte
	for {
		data = slices.Grow(data, 128<<10)
		n, err := unix.Pread(fd, data[len(data):len(data)+128<<10], int64(len(data)))
		if err != nil {
			return err
		}
		if n == 0 {
			w.sayBytes(data)
			return nil
		}
		data = data[:len(data)+n]
	}
}

// markPosition lets a repetition of the call begin where this one does.
func (w *worker) markPosition(fd int) {
	at, _ := unix.Seek(fd, 0, unix.SEEK_CUR)
	w.rewind = func() { _, _ = unix.Seek(fd, at, unix.SEEK_SET) }
}

func (w *worker) seek(a []string) error {
	w.markPosition(w.fds[a[0]])
	at, err := unix.Seek(w.fds[a[0]], offset(a[1]), bits(a[2]))
	return w.sayCount(int(at), err)
}

// readSparse reads a file as cp does. Each file system may choose which zeros it calls a hole.
func (w *worker) readSparse(a []string) error {
	fd := w.fds[a[0]]
	w.markPosition(fd)
	defer w.rewind()
	size, err := unix.Seek(fd, 0, unix.SEEK_END)
	if err == nil {
		_, err = unix.Pread(fd, nil, 0) // whether it may be read at all
	}
	if err != nil {
		return err
	}
	data := make([]byte, size)
	for from, to := int64(0), int64(0); ; {
		from, err = unix.Seek(fd, to, unix.SEEK_DATA)
		if err == unix.ENXIO {
			w.sayBytes(data)
			return nil
		}
		if err == nil {
			to, err = unix.Seek(fd, from, unix.SEEK_HOLE)
		}
		if err == nil && (to <= from || to > size) {
			w.say("data from %d to %d of %d", from, to, size)
			return nil
		}
		if err == nil {
			_, err = unix.Pread(fd, data[from:to], from)
		}
		if err != nil {
			return err
		}
	}
}

// untilEnd repeats a call that may move fewer bytes than it was asked to.
func untilEnd(size int, move func(left int) (int, error)) (done int, err error) {
	for {
		n, err := move(size - done)
		if err != nil {
			return done, err
		}
		done += n
		if n == 0 || done == size {
			return done, nil
		}
	}
}

func (w *worker) copyRange(a []string) error {
	to, from := offset(a[1]), offset(a[3])
	return w.sayCount(untilEnd(number(a[4]), func(left int) (int, error) {
		return unix.CopyFileRange(w.fds[a[2]], &from, w.fds[a[0]], &to, left, 0)
	}))
}

func (w *worker) sendfile(a []string) error {
	_, err := unix.Seek(w.scratch, 0, unix.SEEK_SET)
	must(err)
	from := offset(a[1])
	n, err := untilEnd(number(a[2]), func(left int) (int, error) { return unix.Sendfile(w.scratch, w.fds[a[0]], &from, left) })
	if err != nil {
		return err
	}
	return w.read(n, func(p []byte) (int, error) { return unix.Pread(w.scratch, p, 0) })
}

const mappedBytes = 2 << 20

func (w *worker) mmap(a []string) error {
	err := w.open(a[0], w.path(a[1]), unix.O_RDONLY, 0)
	if err == nil {
		w.mappings[a[0]], err = unix.Mmap(w.fds[a[0]], 0, mappedBytes, unix.PROT_READ, unix.MAP_SHARED)
	}
	return err
}

// load reads a mapping by way of the kernel, which ends with a short count in place of SIGBUS.
func (w *worker) load(a []string) error {
	mapping := w.mappings[a[0]]
	if mapping == nil {
		return unix.EBADF
	}
	var data []byte
	page := os.Getpagesize()
	for at, end := number(a[1]), min(number(a[1])+number(a[2]), mappedBytes); at < end; at = (at/page + 1) * page {
		piece := mapping[at:min(end, (at/page+1)*page)]
		n, _ := unix.Pwrite(w.scratch, piece, 0)
		if n != len(piece) {
			break
		}
		data = append(data, piece...)
		_, err := unix.Pread(w.scratch, data[len(data)-n:], 0)
		must(err)
	}
	w.sayBytes(data)
	return nil
}

// store writes through a mapping, but not beyond the end of the file.
func (w *worker) store(fd, at int, data []byte) error {
	size, err := unix.Seek(fd, 0, unix.SEEK_END)
	if err != nil || int(size) <= at {
		return errors.Join(err, unix.ENXIO)
	}
	mapping, err := unix.Mmap(fd, 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	w.say("%d ", copy(mapping[at:], data))
	return errors.Join(unix.Msync(mapping, unix.MS_SYNC), unix.Munmap(mapping))
}

// A child is a copy of cat that runs from the file system under test.
type child struct {
	cmd *exec.Cmd
	in  io.WriteCloser
}

func (w *worker) install(a []string) error {
	cat, err := os.ReadFile("/bin/cat")
	must(err)
	return w.put(a[0], cat, 0o777)
}

// exec returns once the program has echoed a byte.
func (w *worker) exec(a []string) error {
	w.stopChild()
	cmd := &exec.Cmd{Path: w.path(a[0]), Args: []string{"cat"}}
	in, err := cmd.StdinPipe()
	must(err)
	out, err := cmd.StdoutPipe()
	must(err)
	err = cmd.Start()
	if err != nil {
		return err
	}
	w.child = &child{cmd, in}
	_, _ = in.Write([]byte{'\n'})
	n, _ := out.Read(make([]byte, 1))
	w.say("echoed %d ", n)
	return nil
}

func (w *worker) stopChild() {
	if w.child != nil {
		w.child.in.Close()
		_ = w.child.cmd.Wait()
		w.say("%v ", w.child.cmd.ProcessState)
		w.child = nil
	}
}
