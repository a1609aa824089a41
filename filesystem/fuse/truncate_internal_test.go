package fuse

import (
	"bytes"
	"syscall"
	"testing"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
)

func TestWritebackAfterATruncatingOpen(t *testing.T) {
	f := newSharedFile(t)
	ok := func(s gofuse.Status) {
		t.Helper()
		if s != gofuse.OK {
			t.Fatal(s)
		}
	}
	write := func(page uint64, fill byte, flags uint32) {
		t.Helper()
		in := &gofuse.WriteIn{InHeader: f.header(0), Fh: f.fh, Offset: page * pageSize, Size: uint32(pageSize), WriteFlags: flags}
		_, s := f.fs.Write(nil, in, bytes.Repeat([]byte{fill}, int(pageSize)))
		ok(s)
	}
	expect := func(page uint64, want byte) {
		t.Helper()
		got := make([]byte, pageSize)
		_, s := f.fs.Read(nil, &gofuse.ReadIn{InHeader: f.header(0), Fh: f.fh, Offset: page * pageSize, Size: uint32(pageSize)}, got)
		if ok(s); got[0] != want {
			t.Errorf("page %d has %d, want %d", page, got[0], want)
		}
	}
	write(3, 1, 0)
	var empty gofuse.OpenOut
	ok(f.fs.Open(nil, &gofuse.OpenIn{InHeader: f.header(0), Flags: syscall.O_WRONLY | syscall.O_TRUNC}, &empty))
	write(3, 1, gofuse.WRITE_CACHE)
	if size := f.revalidate(0).Size; size != 0 {
		t.Errorf("an old page has made the file %d bytes long", size)
	}
	write(2, 2, 0)
	write(0, 1, gofuse.WRITE_CACHE)
	expect(0, 0)
	for _, loaded := range []uint64{0, 2} {
		write(loaded, 3, gofuse.WRITE_CACHE)
		expect(loaded, 3)
	}
	ok(f.fs.Flush(nil, &gofuse.FlushIn{InHeader: f.header(0), Fh: empty.Fh}))
	write(1, 4, gofuse.WRITE_CACHE)
	expect(1, 4)
	for _, fh := range []uint64{empty.Fh, f.fh} {
		f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: fh})
	}
}
