package vfs_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func asThread(thread uint32) context.Context {
	return context.WithValue(bg, metacache.ThreadKey{}, thread)
}

// listJobs makes files that the other machine has seen.
func (r *rivals) listJobs(count int, more ...string) {
	for n := range count {
		save(r.T, r.a, r.dir, fmt.Sprint(n), nil)
	}
	for _, name := range more {
		save(r.T, r.a, r.dir, name, nil)
	}
	names(r.T, r.b, r.dir)
	time.Sleep(2 * time.Second)
}

// removeJobs lists some files, and removes enough of them for a run.
func (r *rivals) removeJobs(ctx context.Context, before func(), more ...string) {
	const run = 20
	r.listJobs(run, more...)
	before()
	for n := range run {
		r.ok(r.a.Unlink(ctx, r.dir, fmt.Sprint(n)))
	}
}

func (r *rivals) ask(ctx context.Context, request string) {
	_, err := r.a.GetXattr(ctx, r.dir, request)
	r.ok(err)
}

// beginBatch is removeJobs in a batch.
func (r *rivals) beginBatch(more ...string) (thread context.Context) {
	thread = asThread(100)
	r.removeJobs(thread, func() { r.ask(thread, record.XattrBatch) }, more...)
	return thread
}

// setNames sets the directory's policy, and waits until a renewal has told of that.
func (r *rivals) setNames(p honeyant.Policy) {
	_, err := meta.Do(bg, r.c.Leader.Direct(), &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: r.dir, Policy: p})
	r.ok(err)
	time.Sleep(time.Second)
}

// waits reports whether a call waits for a commit.
func (r *rivals) waits(call func() error) bool {
	const commit = 10 * time.Millisecond
	r.c.SlowCommits(commit)
	defer r.c.SlowCommits(0)
	began := time.Now()
	r.ok(call())
	return time.Since(began) >= commit
}

func TestAJobThatIsClaimedByUnlinkHasOneWorker(t *testing.T) {
	withRivals(t, "spool", func(r *rivals) {
		r.removeJobs(asThread(100), func() {})
		r.cutOff()
		if left := names(r.T, r.b, r.dir); len(left) != 2 {
			r.Errorf("the other worker finds %v", left)
		}
	})
}

// SQLite commits by deleting its journal, which it creates without O_EXCL.
func TestASeriesOfCommitsKeepsTheLast(t *testing.T) {
	withRivals(t, "journal", func(r *rivals) {
		r.listJobs(0)
		ctx := asThread(100)
		for range 30 {
			_, f, err := r.a.Create(ctx, vfs.NewNode{Parent: r.dir, Name: "a-journal"}, readWrite, false)
			r.ok(err)
			r.ok(f.Fsync(ctx, false))
			r.ok(f.Release(ctx, 0))
			r.ok(r.a.Unlink(ctx, r.dir, "a-journal"))
		}
		r.cutOff()
		_, err := r.b.Lookup(bg, r.dir, "a-journal")
		kindIs(r.T, err, honeyant.NotExist)
	})
}

func TestOnlyABatchOfRemovalsDoesNotWait(t *testing.T) {
	same := func(_ *rivals, thread context.Context) context.Context { return thread }
	for name, c := range map[string]struct {
		before func(r *rivals, thread context.Context) context.Context
		waits  bool
	}{
		"in the batch": {before: same},
		"after its end": {waits: true, before: func(r *rivals, thread context.Context) context.Context {
			r.ask(thread, record.XattrBatchEnd)
			return thread
		}},
		"after its thread has died": {waits: true, before: func(_ *rivals, thread context.Context) context.Context {
			time.Sleep(2 * time.Second)
			return thread
		}},
		"another thread": {waits: true, before: func(*rivals, context.Context) context.Context { return asThread(200) }},
		"an unknown thread": {waits: true, before: func(r *rivals, _ context.Context) context.Context {
			r.ask(bg, record.XattrBatch)
			return bg
		}},
	} {
		withRivals(t, name, func(r *rivals) {
			ctx := c.before(r, r.beginBatch("x"))
			if got := r.waits(func() error { return r.a.Unlink(ctx, r.dir, "x") }); got != c.waits {
				r.Errorf("the removal waits: %v", got)
			}
			_, err := r.b.Lookup(bg, r.dir, "x")
			kindIs(r.T, err, honeyant.NotExist)
		})
	}
}

func TestBatchOfRemovalsGivesNoLockASecondHolder(t *testing.T) {
	for how, take := range nameLocks {
		withRivals(t, "taken again/"+how, func(r *rivals) {
			r.ok(r.a.Unlink(r.beginBatch("x"), r.dir, "x"))
			r.ok(take(r.a, r.dir, "x", "a"))
			r.cutOff()
			kindIs(r.T, take(r.b, r.dir, "x", "b"), honeyant.Exist)
		})
		// The other machine breaks the stale lock. The late removal must spare the new one.
		withRivals(t, "broken meanwhile/"+how, func(r *rivals) {
			r.ok(r.a.Unlink(r.beginBatch("x"), r.dir, "x"))
			r.cut.Store(true)
			taken := make(chan error)
			go func() { taken <- take(r.a, r.dir, "x", "a") }()
			r.cutOff()
			kindIs(r.T, take(r.b, r.dir, "x", "b"), honeyant.Exist)
			r.ok(r.b.Unlink(bg, r.dir, "x"))
			r.ok(take(r.b, r.dir, "x", "b"))
			held := lookup(r.T, r.b, r.dir, "x").Ino
			r.cut.Store(false)
			if err := <-taken; err == nil {
				r.Error("both machines have the lock")
			}
			time.Sleep(5 * time.Second)
			if got := lookup(r.T, r.a, r.dir, "x").Ino; got != held {
				r.Errorf("the lock is inode %d, want %d", got, held)
			}
		})
	}
}

func TestLazyNames(t *testing.T) {
	ctx := asThread(100)
	rename := func(r *rivals, dir honeyant.Ino, name string) error {
		return r.a.Rename(ctx, &meta.Rename{OldParent: r.dir, OldName: "x", NewParent: dir, NewName: name})
	}
	for name, c := range map[string]struct {
		before func(*rivals)
		call   func(*rivals) error
		waits  bool
	}{
		"unlink":            {call: func(r *rivals) error { return r.a.Unlink(ctx, r.dir, "x") }},
		"rename":            {call: func(r *rivals) error { return rename(r, r.dir, "y") }},
		"mkdir":             {call: func(r *rivals) error { return nameLocks["mkdir"](r.a, r.dir, "y", "") }},
		"named like a lock": {waits: true, call: func(r *rivals) error { return rename(r, r.dir, "y.lock") }},
		"out of the tree":   {waits: true, call: func(r *rivals) error { return rename(r, honeyant.RootIno, "y") }},
		"after the policy has ended": {waits: true, call: func(r *rivals) error { return r.a.Unlink(ctx, r.dir, "x") }, before: func(r *rivals) {
			r.setNames(honeyant.Policy{})
			r.removeJobs(ctx, func() {})
		}},
	} {
		withRivals(t, name, func(r *rivals) {
			r.setNames(honeyant.Policy{LazyNames: true})
			r.c.SlowCommits(time.Millisecond) // the first removals leave time to learn the policy
			r.removeJobs(ctx, func() {}, "x")
			if c.before != nil {
				c.before(r)
			}
			if got := r.waits(func() error { return c.call(r) }); got != c.waits {
				r.Errorf("the call waits: %v", got)
			}
			if mine, theirs := names(r.T, r.a, r.dir), names(r.T, r.b, r.dir); fmt.Sprint(mine) != fmt.Sprint(theirs) {
				r.Errorf("the machines see %v and %v", mine, theirs)
			}
		})
	}
}
