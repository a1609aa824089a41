package fuse

import (
	"syscall"
	"testing"
	"testing/synctest"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
)

// Before Linux 6.16 only a close with a FLUSH waits for the WRITEs on their way. A nudge returns
// before its close, so its release is what counts.
func TestADrainWaitsForTheCloseOfItsNudge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFile(t)
		opened := make(chan gofuse.OpenOut, 1)
		f.k.nudge = func(nudge.Call) error {
			var out gofuse.OpenOut
			if s := f.fs.Open(nil, &gofuse.OpenIn{InHeader: f.header(nudger), Flags: syscall.O_RDONLY}, &out); s != gofuse.OK {
				t.Error(s)
			}
			opened <- out
			return nil
		}
		drained := make(chan error, 1)
		drain := func() { drained <- f.fs.cache.drain(t.Context(), honeyant.Ino(f.node)) }
		go drain()
		out := <-opened
		synctest.Wait()
		f.expect(1)
		if out.OpenFlags&gofuse.FOPEN_NOFLUSH != 0 {
			t.Error("the nudge closes without a FLUSH")
		}
		if len(drained) > 0 {
			t.Error("the drain has ended before the close")
		}
		f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(nudger), Fh: out.Fh})
		sure(0, <-drained)

		f.k.nudge = nil // where none is possible, the drop must do
		drain()
		sure(0, <-drained)

		f.k.nudge = func(nudge.Call) error { // the program closes the file before the nudge opens it
			f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: f.fh})
			return nil
		}
		drain()
		sure(0, <-drained)
	})
}
