package fuse

import (
	"testing"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
)

func TestOnlyFilesWithSetIDNeedCredentials(t *testing.T) {
	const leaseDeadline = time.Minute
	f := newSharedFile(t)
	defer f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: f.fh})
	without := func() bool {
		f.revalidate(0) // takes a lease
		c := f.fs.begin(nil, new(f.header(0)))
		defer c.done()
		return c.knownWithoutSetID(honeyant.Ino(f.node))
	}
	chmod := func(mode uint32) {
		in := gofuse.SetAttrInCommon{InHeader: f.header(0), Valid: gofuse.FATTR_MODE, Mode: mode}
		s := f.fs.SetAttr(nil, &gofuse.SetAttrIn{SetAttrInCommon: in}, new(gofuse.AttrOut))
		if s != gofuse.OK {
			t.Fatal(s)
		}
	}
	chmod(0o755)
	for began := time.Now(); !without(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > leaseDeadline {
			t.Fatal("a plain file needs credentials")
		}
	}
	for _, mode := range []uint32{0o4755, 0o2644} {
		chmod(mode)
		if without() {
			t.Errorf("mode %o needs no credentials", mode)
		}
	}
}
