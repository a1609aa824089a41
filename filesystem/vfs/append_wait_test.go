package vfs_test

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// An append has its offset, and waits for a buffer. The lease is lost. Another machine appends.
func TestAppendThatWaitedOverwritesNothing(t *testing.T) {
	withRivals(t, "for a buffer", func(r *rivals) {
		early := pattern(2*honeyant.InlineLimit, 1)
		filler := create(r, r.a, "filler")
		defer filler.Release(bg, 0)
		f := create(r, r.a, "log")
		write(r, f, early, 0)
		defer f.Release(bg, 0)
		time.Sleep(2 * time.Second)

		stored := make(chan struct{})
		store := sync.OnceFunc(func() { close(stored) })
		defer store()
		hang := func(_ context.Context, _ honeyant.ChunkID, n int) error {
			if n > 1<<20 { // the filler's
				<-stored
			}
			return nil
		}
		r.c.Chunks.BeforeWrite.Store(&hang)
		go filler.WriteAt(bg, make([]byte, 16<<20), 0, vfs.WriteFlags{}) // more than all buffers
		synctest.Wait()
		appended := make(chan error, 1)
		go func() {
			_, err := f.WriteAt(bg, pattern(256<<10, 2), 0, vfs.WriteFlags{Append: true})
			appended <- err
		}()
		synctest.Wait()
		if len(appended) > 0 {
			r.Fatal("the append has not waited")
		}

		r.cutOff()
		g := open(r, r.b, "log", vfs.OpenFlags{Read: true, Write: true, Append: true})
		defer g.Release(bg, 0)
		write(r, g, []byte("other"), 0)
		r.ok(g.Fsync(bg, false))
		r.cut.Store(false)
		store()
		r.ok(<-appended)
		if f.Fsync(bg, false) == nil {
			r.Error("fsync reports no conflict")
		}
		if got := readAll(r.T, g); !bytes.Equal(got, slices.Concat(early, []byte("other"))) {
			r.Errorf("the log goes on with %.20q", got[len(early):])
		}
	})
}
