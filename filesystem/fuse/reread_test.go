package fuse_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// The requests are those that Linux sends for one read(2) whose read-ahead fails.
func TestOneWaitForAReadThatAsksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const deadline, moment, page = 10 * time.Second, time.Second, 4096
		c := vfstest.NewCluster(t, 1, 1<<30)
		writer := vfstest.OverVolume(c.Open(t, nil))
		vfstest.WriteFile(t, writer, "f", make([]byte, 1<<20))
		a, err := writer.Stat("f")
		succeed(t, err)
		fs := fuse.New(c.Open(t, func(o *vfs.Options) { o.Deadline = deadline }), fuse.Options{})
		defer fs.OnUnmount()
		h := gofuse.InHeader{NodeId: uint64(a.Ino)}
		var first, second gofuse.OpenOut
		for _, out := range []*gofuse.OpenOut{&first, &second} {
			if code := fs.Open(nil, &gofuse.OpenIn{InHeader: h}, out); code != gofuse.OK {
				t.Fatal(code)
			}
		}
		read := func(what string, in gofuse.ReadIn, want gofuse.Status, waits time.Duration) {
			t.Helper()
			in.InHeader = h
			began := time.Now()
			_, code := fs.Read(nil, &in, make([]byte, in.Size))
			if took := time.Since(began); code != want || took != waits {
				t.Errorf("%s: %v after %v, want %v after %v", what, code, took, want, waits)
			}
		}
		hang := func(ctx context.Context, _ honeyant.ChunkRef, _ int, _ uint32) error {
			<-ctx.Done()
			return context.Cause(ctx)
		}
		c.Chunks.BeforeRead.Store(&hang)
		ahead := gofuse.ReadIn{Fh: first.Fh, Offset: 64 * page, Size: 32 * page}
		again := gofuse.ReadIn{Fh: first.Fh, Offset: 64 * page, Size: page}
		direct := gofuse.ReadIn{Fh: first.Fh, Offset: 64 * page, Size: page, ReadFlags: gofuse.READ_LOCKOWNER}

		read("the read-ahead", ahead, gofuse.EIO, deadline)
		read("its repetition", again, gofuse.EIO, moment)
		read("that of another program", gofuse.ReadIn{Fh: second.Fh, Offset: 65 * page, Size: page}, gofuse.EIO, moment)
		read("the next call", again, gofuse.EIO, deadline)
		read("a direct read", direct, gofuse.EIO, deadline)
		read("a call after a pause", again, gofuse.EIO, deadline)
		read("another part", gofuse.ReadIn{Fh: first.Fh, Offset: 200 * page, Size: page}, gofuse.EIO, deadline)

		refuse := func(context.Context, honeyant.ChunkRef, int, uint32) error { return honeyant.Stale }
		c.Chunks.BeforeRead.Store(&refuse)
		read("a read-ahead that fails at once", ahead, gofuse.EIO, 0)
		c.Chunks.BeforeRead.Store(&hang)
		read("its repetition, which is the first to wait", again, gofuse.EIO, deadline)
		time.Sleep(deadline)

		read("another read-ahead", ahead, gofuse.EIO, deadline)
		c.Chunks.BeforeRead.Store(nil)
		read("a repetition whose store answers", again, gofuse.OK, 0)
	})
}
