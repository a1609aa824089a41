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

func TestAHeldNameChangesWithoutACallToTheLeader(t *testing.T) {
	withRivals(t, "hold", func(r *rivals) {
		hold := func(names string) error {
			return r.a.SetXattr(bg, &meta.SetXattr{Ino: r.dir, Name: record.XattrHold, Value: []byte(names), Replace: true})
		}
		r.listJobs(20)
		thread := asThread(100)
		r.ask(thread, record.XattrBatchNames)
		r.ok(hold("0/missing"))
		before := r.a.Stats().Journal
		r.ok(r.a.Rename(thread, &meta.Rename{OldParent: r.dir, OldName: "7", NewParent: r.dir, NewName: "0"}))
		if after := r.a.Stats().Journal; after.Taken != before.Taken || after.Local == before.Local {
			r.Errorf("the journal had %+v, and has %+v", before, after)
		}
		for _, names := range []string{"", "a//b", "..", "a/b/c/d/e"} {
			if hold(names) == nil {
				r.Errorf("it takes %q", names)
			}
		}
		if _, err := r.b.Lookup(bg, r.dir, "7"); err == nil {
			r.Error("the other machine still finds the old name")
		}
	})
}

func TestABatchOutlastsASlowChange(t *testing.T) {
	withRivals(t, "slow", func(r *rivals) {
		r.listJobs(3)
		thread := asThread(100)
		rename := func(name string) error {
			return r.a.Rename(thread, &meta.Rename{OldParent: r.dir, OldName: name, NewParent: r.dir, NewName: "new" + name})
		}
		r.ask(thread, record.XattrBatchNames)
		r.cut.Store(true)
		time.AfterFunc(2500*time.Millisecond, func() {
			r.ask(asThread(101), record.XattrBatchEnd) // it forgets the idle batches
			r.cut.Store(false)
		})
		r.ok(rename("0"))
		r.ok(rename("1"))
		if r.waits(func() error { return rename("2") }) {
			r.Error("the batch has ended")
		}
	})
}
