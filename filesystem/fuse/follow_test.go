package fuse_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Neither call sends a request while the kernel has the pages.
func TestSendfileAndMappingsSeeCommits(t *testing.T) {
	const size = 8192
	for name, env := range map[string][]string{"two nodes": nil, "one node": {one}, "uncached": {uncached}} {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2, env...)
			there, here := d.paths[0]+"/f", d.paths[1]+"/f"
			succeed(t, os.WriteFile(there, bytes.Repeat([]byte{'a'}, size), 0o644))
			fd := int(openFor(t, here, os.O_RDONLY).Fd())
			mapped, err := unix.Mmap(fd, 0, size, unix.PROT_READ, unix.MAP_SHARED)
			succeed(t, err)
			defer unix.Munmap(mapped)
			sink, err := os.Create(t.TempDir() + "/sink")
			succeed(t, err)
			defer sink.Close()
			send := func() byte {
				var off int64
				got := make([]byte, 1)
				_, err1 := sink.Seek(0, 0)
				_, err2 := unix.Sendfile(int(sink.Fd()), fd, &off, 1)
				_, err3 := sink.ReadAt(got, 0)
				succeed(t, err1, err2, err3)
				return got[0]
			}
			for i, look := range []func() byte{send, func() byte { return mapped[0] }} {
				look()
				want := byte('b' + i)
				f := openFor(t, there, os.O_WRONLY)
				_, err := f.Write(bytes.Repeat([]byte{want}, size))
				succeed(t, err, f.Sync())
				began := time.Now()
				until(t, "the new bytes", func() bool { return look() == want })
				t.Log("seen after", time.Since(began))
			}
		})
	}
}

// While the file is empty, sendfile loads no page.
func TestSendfileFollowsAnOverwriteThroughItsTruncation(t *testing.T) {
	d := serve(t, 2)
	there, here := d.paths[0]+"/f", d.paths[1]+"/f"
	succeed(t, os.WriteFile(there, []byte("old"), 0o644))
	fd, sink := int(openFor(t, here, os.O_RDONLY).Fd()), int(openFor(t, os.DevNull, os.O_WRONLY).Fd())
	sends := func(want int) func() bool {
		return func() bool {
			n, err := unix.Sendfile(sink, fd, new(int64), 10)
			return n == want && err == nil
		}
	}
	until(t, "the old bytes", sends(3))
	succeed(t, os.Truncate(there, 0))
	until(t, "no bytes", sends(0))
	succeed(t, os.WriteFile(there, []byte("newer"), 0o644))
	until(t, "the new bytes", sends(5))
}
