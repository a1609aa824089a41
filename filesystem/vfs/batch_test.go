package vfs_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// beginInstall stages new pages, and begins a batch that renames them over pages which the other
// machine has seen. It returns the rename of the last one.
func (r *rivals) beginInstall(thread context.Context, request string) (last func() error) {
	const run = 20
	staging := mkdir(r.T, r.a, honeyant.RootIno, "staging")
	for n := range run + 1 {
		save(r.T, r.a, staging, fmt.Sprint(n), []byte("new"))
	}
	r.listJobs(run + 1)
	r.ask(thread, request)
	rename := func(n int) error {
		return r.a.Rename(thread, &meta.Rename{OldParent: staging, OldName: fmt.Sprint(n), NewParent: r.dir, NewName: fmt.Sprint(n)})
	}
	for n := range run {
		r.ok(rename(n + 1))
	}
	return func() error { return rename(0) }
}

func (r *rivals) firstPage(v *vfs.Volume) string {
	return string(load(r.T, v, lookup(r.T, v, r.dir, "0").Ino))
}

func TestOnlyABatchOfNamesRenamesWithoutWaiting(t *testing.T) {
	for request, waits := range map[string]bool{record.XattrBatchNames: false, record.XattrBatch: true, record.XattrBatchEnd: true} {
		withRivals(t, request, func(r *rivals) {
			if got := r.waits(r.beginInstall(asThread(100), request)); got != waits {
				r.Errorf("the rename waits: %v", got)
			}
			if got := r.firstPage(r.b); got != "new" {
				r.Errorf("the other machine reads %q", got)
			}
		})
	}
}

// The installer's machine falls silent with a rename in its journal, and the application writes to
// the old file on another one.
func TestALateRenameOfABatchReplacesNoWriteAndFailsItsSync(t *testing.T) {
	withRivals(t, "install", func(r *rivals) {
		mark, err := r.a.GetXattr(bg, r.dir, record.XattrSyncMark)
		r.ok(err)
		r.ok(r.beginInstall(asThread(100), record.XattrBatchNames)())
		r.cutOff()
		f, err := r.b.Open(bg, lookup(r.T, r.b, r.dir, "0").Ino, readWrite)
		r.ok(err)
		write(r.T, f, []byte("mine"), 0)
		r.ok(f.Fsync(bg, false))
		r.ok(f.Release(bg, 0))
		r.cut.Store(false)
		time.Sleep(5 * time.Second)
		if here, there := r.firstPage(r.a), r.firstPage(r.b); here != "mine" || there != "mine" {
			r.Errorf("the machines read %q and %q", here, there)
		}
		if _, err := r.a.GetXattr(bg, r.dir, record.XattrSyncSince+string(mark)); err == nil {
			r.Error("the install counts as durable")
		}
	})
}
