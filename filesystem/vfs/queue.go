package vfs

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// writeback is a set of written bytes that is being uploaded and committed.
type writeback struct {
	in        *inode
	parent    honeyant.Ino // directory of a newly created file
	runs      DirtyRuns    // immutable
	bytes     int64
	killPriv  bool
	leased    bool          // written under an exclusive lease
	keepTimes bool          // the times were set after these bytes were written
	at        honeyant.Time // time of the last write
	since     time.Time     // time of the first write
	began     time.Time
	memory    int64 // bytes of the buffer pool in use at began
	item      session.BacklogItem
	log       meta.LogMark

	// See stalled.go.
	lane    atomic.Pointer[lane]      // changed under in.mu
	ahead   atomic.Pointer[writeback] // the one before it in its file's queue
	storing atomic.Bool               // its bytes have yet to reach stores

	// Written by the upload, guarded by in.mu from then on.
	session *session.Session
	chunks  []honeyant.ChunkRef
	extents []honeyant.Extent // ascending

	closed bool // it has bytes that later changes must follow; guarded by in.mu

	state writebackState
	doubt bool          // its commit has an unknown outcome and may still be applied
	told  bool          // its loss is recorded in the lossLog
	err   error         // why it was lost
	done  chan struct{} // closed when it is committed or lost

	due       time.Time       // from then on it overwrites nothing; see expect.go
	abandoned bool            // it is not tried again: its session's locks or earlier bytes are lost
	stuck     bool            // an attempt to upload it has failed
	copy      *metacache.Copy // if set, it goes there instead of its file
}

// writebackState is the stage that a writeback has reached.
type writebackState uint8

const (
	uploading  writebackState = iota
	uploaded                  // waiting for earlier writebacks
	committing                // only the committing goroutine may end it
)

// lost reports whether a finished writeback was lost, and its file still matters.
func (w *writeback) lost() bool {
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	return w.err != nil && !w.in.orphaned
}

// wanted reports whether the writeback is worth another attempt.
func (w *writeback) wanted() bool {
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	return !w.abandoned && !w.in.orphaned
}

// await waits until the writeback is committed or lost. If ctx has no deadline, it waits for
// Options.Deadline.
func (w *writeback) await(ctx context.Context) error {
	ctx, cancel := session.Bounded(ctx, w.in.t.o.Deadline)
	defer cancel()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// ended reports whether the writeback is committed or lost.
func (w *writeback) ended() bool { return wait.Over(w.done) }

// uploadDone records the result of the upload, and commits the writebacks that are ready. It then
// drops the writeback's reference to the inode.
func (w *writeback) uploadDone(ctx context.Context, err error) {
	in := w.in
	w.storing.Store(false)
	if err != nil {
		err = fault(ctx, "volume.Flush", in.object(), err)
	}
	in.queue.uploadDone(w, err, in.release)
}

// commitHere is uploadDone for a writeback without an upload, on the goroutine of a program's call.
// It never waits: if the journal has a backlog, the commit goes on in the background.
func (w *writeback) commitHere() {
	q := &w.in.queue
	q.noteUpload(w, nil)
	q.commitUploaded(w.in.release, false)
}

const (
	maxCommitExtents = 1024
	maxCommitChunks  = 64
	// maxRuns bounds the dirty runs of an inode, and so the extents of a writeback.
	maxRuns = 1024
)

// writebackSteps are the actions that a writebackQueue performs on its writebacks. All but commit
// and start are called with the queue's lock held.
type writebackSteps struct {
	// upload starts storing the bytes, and reports whether it could. The upload ends by calling
	// uploadDone.
	upload func(*writeback) bool
	// commit records a batch in the metadata, and then calls complete or fail. If that needs a
	// request to the leader, or any wait while patient is not set, it returns the remaining work.
	commit func(batch []*writeback, patient bool) (rest func())
	// lose reports that a writeback has failed, and then calls fail.
	lose func(*writeback)
	// release frees the buffers of a writeback that is committed or lost.
	release func(*writeback)
	// start runs a function in the background, and reports whether it could.
	start func(func()) bool
}

// writebackQueue orders the writebacks of one file. They are uploaded in parallel and committed in
// the order in which they were added, so the committed bytes are always a prefix of the written
// ones (V3).
type writebackQueue struct {
	steps *writebackSteps
	mu    *sync.Mutex // the inode's lock; guards list and the state of its writebacks
	list  []*writeback
	lane  *lane // for the next one: that of the policy known at the last write

	guessed bool // no policy was known then
	closed  closedDirty
}

// add starts a writeback, and reports whether it could. If not, it is lost. q.mu is held.
func (q *writebackQueue) add(w *writeback) bool {
	q.list = append(q.list, w)
	if q.steps.upload(w) {
		return true
	}
	w.state, w.err = uploaded, honeyant.E("volume.Flush", honeyant.Unavailable, "", errClosed)
	q.steps.lose(w)
	return false
}

// uploadDone notes the result of an upload, commits what is ready, and then calls done.
func (q *writebackQueue) uploadDone(w *writeback, err error, done func()) {
	q.noteUpload(w, err)
	q.commitUploaded(done, true)
}

func (q *writebackQueue) noteUpload(w *writeback, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w.state = uploaded
	if w.err == nil {
		w.err = err
	}
}

// commitUploaded commits the uploaded writebacks at the front of the queue, and then calls done.
// Requests to the leader run in the background, because the caller may have other files to commit.
// So does the wait for the journal's backlog, unless patient is set.
func (q *writebackQueue) commitUploaded(done func(), patient bool) {
	for batch := q.nextBatch(); batch != nil; batch = q.nextBatch() {
		rest := q.steps.commit(batch, patient)
		if rest == nil {
			continue
		}
		if q.steps.start(func() { rest(); q.commitUploaded(done, true) }) {
			return
		}
		rest()
	}
	done()
}

// nextBatch marks and returns the writebacks at the front that can be committed in one operation.
// It returns nil if none is ready or a commit is in progress. It also removes failed writebacks
// that have reached the front.
func (q *writebackQueue) nextBatch() []*writeback {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.list) > 0 && q.list[0].state == uploaded {
		first := q.list[0]
		switch {
		case first.err == nil:
			batch := slices.Clone(q.list[:q.together()])
			for _, w := range batch {
				w.state = committing
			}
			return batch
		case first.told:
			q.complete(1)
		default:
			q.steps.lose(first)
		}
	}
	return nil
}

// together returns how many writebacks at the front can be committed in one operation. They must be
// uploaded, belong to one session, ascend without overlap, and stay within the limits of a commit.
// q.mu is held.
func (q *writebackQueue) together() int {
	n, extents, chunks := 0, 0, 0
	first := q.list[0]
	for _, w := range q.list {
		if w.state != uploaded || w.err != nil {
			break
		}
		if n > 0 && (w.keepTimes != first.keepTimes || w.session != first.session || w.copy != first.copy || w.runs[0].Off < q.list[n-1].runs.End()) {
			break
		}
		extents, chunks = extents+len(w.extents), chunks+len(w.chunks)
		if n > 0 && (extents > maxCommitExtents || chunks > maxCommitChunks) {
			break
		}
		n++
	}
	return n
}

// complete releases the first n writebacks and wakes their waiters. q.mu is held.
func (q *writebackQueue) complete(n int) {
	for _, w := range q.list[:n] {
		q.steps.release(w)
		close(w.done)
	}
	q.list = slices.Delete(q.list, 0, n)
}

// fail marks all writebacks as lost, except those being committed. One that is still uploading
// stays in the queue until the upload ends, because the upload reads its buffers. q.mu is held.
func (q *writebackQueue) fail(err error) {
	for _, w := range q.list {
		w.abandoned = true
		if w.state != committing {
			w.err, w.told = cmp.Or(w.err, err), true
		}
	}
	n := 0
	for n < len(q.list) && q.list[n].state == uploaded {
		n++
	}
	q.complete(n)
}
