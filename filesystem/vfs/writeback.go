package vfs

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// writer is the write path. It buffers written bytes, and takes them through upload and commit or
// records their loss. It is safe for concurrent use.
type writer struct {
	o      *Options
	bg     *background
	client *client
	link   *session.Link
	state  *metacache.State
	inodes *inodeTable
	losses *lossLog
	credit *spaceCredit

	pool      *buffers.Pool // buffers for written bytes
	lanes     *lanes
	unstored  *unstoredBytes
	flusher   *flusher
	closed    *closedFiles
	closer    closer
	placer    *placer
	uploader  *uploader
	packer    *packer
	committer committer
	logs      *syncLogs
	contact   contact
	marks     syncMarks

	written, chunksWritten atomic.Uint64 // committed bytes and chunks
}

// newWriter returns the writer for the inodes of t. It keeps stored packs in cache.
func newWriter(bg *background, t *inodeTable, ad *admission, cache *readcache.Cache) *writer {
	o := t.o
	wr := &writer{
		o: o, bg: bg, client: t.client, link: t.link, state: t.state, inodes: t, losses: t.losses, credit: ad.credit,
		pool: buffers.New(o.WriteMemory), unstored: ad.credit.unstored,
		flusher:   &flusher{wake: make(chan struct{}, 1)},
		committer: committer{o: o, state: t.state, client: t.client, policies: ad.policies},
	}
	wr.marks.life = rand.Uint64()
	wr.pool.Share(o.Arena)
	wr.pool.Pace(o.Deadline / 4)
	wr.lanes = &lanes{o: o, pool: wr.pool}
	wr.placer = &placer{o: o, policies: ad.policies, pool: wr.pool, lanes: wr.lanes}
	wr.uploader = newUploader(o, bg, t.link, wr.placer)
	wr.closer.wr = wr
	wr.uploader.giveWay = wr.closer.giveWay
	wr.closed = &closedFiles{packMax: int64(wr.uploader.packMax)}
	wr.logs = &syncLogs{o: o, bg: bg, link: t.link, state: t.state, placer: wr.placer, flush: wr.flush, kept: map[*inode]*logManager{}}
	wr.packer = &packer{
		o: o, bg: bg, link: t.link, state: t.state, admission: ad,
		placer: wr.placer, uploader: wr.uploader, flusher: wr.flusher, cache: cache,
	}
	t.steps = writebackSteps{upload: wr.packer.dispatch, commit: wr.commitBatch, lose: wr.lose, release: wr.release, start: bg.start}
	return wr
}

// startWriteback starts a writeback of all dirty bytes. It returns the inode's newest writeback in
// progress, or nil if there is none. in.mu is held.
func (wr *writer) startWriteback(in *inode) *writeback { return wr.queueWriteback(in, nil) }

// queueWriteback is startWriteback. Given a session, it puts the bytes inline, and the caller must
// call commitHere.
func (wr *writer) queueWriteback(in *inode, inline *session.Session) *writeback {
	if len(in.dirty) > 0 {
		w := &writeback{
			in: in, parent: in.parent, runs: in.dirty, bytes: in.dirtyBytes, killPriv: in.killPriv,
			since: in.dirtySince, began: time.Now(), memory: wr.pool.InUse(), done: make(chan struct{}), log: in.log.mark(),
		}
		w.due = w.since.Add(wr.o.Deadline)
		wr.unstored.dirty.Add(-w.bytes)
		wr.unstored.inWriteback.Add(w.bytes)
		w.closed = in.queue.closed.lane != nil
		w.enter(in.queue.lane)
		in.queue.closed.clear()
		w.storing.Store(inline == nil)
		if n := len(in.queue.list); n > 0 {
			w.ahead.Store(in.queue.list[n-1])
		}
		w.keepTimes, w.at, w.leased = in.timesSet, in.lastWrite, in.dirtyLeased
		in.dirty, in.dirtyBytes, in.killPriv, in.timesSet = nil, 0, false, false
		in.retain()
		if w.session = inline; inline != nil {
			w.putInline()
			in.queue.list = append(in.queue.list, w)
		} else if !in.queue.add(w) {
			in.release()
		}
		if in.deferred { // the writeback holds its own reference
			in.deferred = false
			in.release()
		}
	}
	if len(in.queue.list) == 0 {
		return nil
	}
	return in.queue.list[len(in.queue.list)-1]
}

// commitBatch is writebackSteps.commit: locally if the file is held, else at the leader.
func (wr *writer) commitBatch(batch []*writeback, patient bool) (rest func()) {
	in := batch[0].in
	in.mu.Lock()
	in.noteContent()
	repeated, authors, content, due := !in.entrusted, in.authors, in.expected, batch[0].due
	in.mu.Unlock()
	c := wr.commitOf(in, batch)
	c.repeated, c.authors, c.fallback = repeated, authors, content
	held := c.apply(patient)
	if held && c.err == nil {
		wr.committed(in, batch, c)
		return nil
	}
	return func() {
		stop := wait.At(due, in.noteOverdue)
		defer stop()
		if errors.Is(c.err, errWouldWait) {
			c.err = nil
			held = c.apply(true)
		}
		c.finish(held)
		wr.committed(in, batch, c)
	}
}

// committed ends the writebacks of a commit.
func (wr *writer) committed(in *inode, batch []*writeback, c *commit) {
	in.mu.Lock()
	if c.err != nil {
		for _, w := range batch {
			w.state, w.doubt = uploaded, c.doubt
		}
		wr.loseUncommitted(in, session.Loss{Err: c.failure()})
		in.mu.Unlock()
		return
	}
	if c.aside {
		in.forgetContent()
		in.queue.complete(len(batch))
		in.noteContent()
		in.mu.Unlock()
		wr.state.Invalidate([]honeyant.Ino{in.ino}, metacache.ChangedRemotely)
		return
	}
	if c.reply.NoLogs && in.log != nil {
		in.log.end()
	}
	changes := wr.learnCommit(in, batch, c)
	in.mu.Unlock()
	wr.reportShort()
	if changes {
		wr.state.Invalidate([]honeyant.Ino{in.ino}, metacache.ChangedRemotely)
	}
}

// learnCommit updates the cached state after a commit, and completes its writebacks. It reports
// whether the visible attributes changed. Usually they have not, because merged already included
// the writes. in.mu is held.
func (wr *writer) learnCommit(in *inode, batch []*writeback, c *commit) (changes bool) {
	known, before := in.known && c.reply.Attr.Version == in.attr.Version+1, in.merged(in.attr)
	// If nobody else changed the file meanwhile, add the new extents and keep the cached ones.
	if known && (in.log != nil || in.t.isOpen(in.ino)) { // else the inode is about to be dropped
		in.ext.Patch(c.op.Extents, c.op.Chunks)
		in.attr.Version++
	}
	in.learn(c.reply.Attr, c.sent)
	in.changes.noteCommit(c.reply.Attr.Version)
	in.expected = in.expected.After(&c.reply.Attr)
	for _, w := range batch {
		wr.written.Add(uint64(w.bytes))
		wr.credit.noteStored(w.bytes)
		wr.chunksWritten.Add(uint64(len(w.chunks)))
	}
	in.queue.complete(len(batch))
	in.noteContent()
	after := in.merged(in.attr)
	after.Version = before.Version // programs never see the version
	return !known || after != before
}

// release is writebackSteps.release.
func (wr *writer) release(w *writeback) {
	if !w.doubt { // else its counters stay pending (V7)
		for _, c := range w.chunks {
			w.session.Settle(c.ID)
		}
	}
	wr.unstored.inWriteback.Add(-w.bytes)
	w.leaveLane()
	w.ahead.Store(nil)
	if len(w.chunks) > 0 {
		wr.pool.Returned(w.memory, time.Since(w.began))
	}
	for _, r := range w.runs {
		wr.pool.Put(r.Buf)
	}
}

// lose is writebackSteps.lose.
func (wr *writer) lose(w *writeback) { wr.loseUncommitted(w.in, session.Loss{Err: w.err}) }

// loseUncommitted drops all uncommitted bytes of the inode, and adds them to the loss l. It records
// the loss before any waiter wakes. in.mu is held.
func (wr *writer) loseUncommitted(in *inode, l session.Loss) {
	doomed := slices.DeleteFunc(slices.Clone(in.queue.list), func(w *writeback) bool { return w.state == committing })
	l.Bytes += in.dirtyBytes
	for _, w := range doomed {
		if !w.told {
			l.Bytes += w.bytes
		}
	}
	in.loseLog()
	if !in.orphaned {
		if l.Bytes > 0 {
			wr.o.Log.Error("written bytes are lost", "inode", uint64(in.ino), "name", in.name, "bytes", l.Bytes, "error", l.Err)
		}
		in.recordLoss(l)
		// Cached sizes and times still include the lost bytes. A closed volume skips this.
		wr.bg.start(func() { wr.state.Invalidate([]honeyant.Ino{in.ino}, metacache.ChangedRemotely) })
	}
	wr.dropDirty(in)
	for _, w := range doomed {
		w.leaveBacklog() // lost bytes must not throttle writers
	}
	in.queue.fail(l.Err)
	in.noteContent()
}

// dropDirty discards the dirty bytes. in.mu is held.
func (wr *writer) dropDirty(in *inode) {
	wr.trim(in, 0)
	in.killPriv = false
}

// loseSession drops a file's bytes that a dead session had not committed, and adds them to the loss
// l.
func (wr *writer) loseSession(in *inode, l session.Loss) {
	in.mu.Lock()
	defer in.mu.Unlock()
	doomed := len(in.dirty) > 0 || l.Bytes > 0 || l.Changes > 0
	for _, w := range in.queue.list {
		doomed = doomed || w.state != committing && !w.told
		w.abandoned = true
		w.runs.Disown() // or the next daemon would write them under a new session
	}
	if doomed {
		wr.loseUncommitted(in, l)
	}
}

// tellLostLock makes each File of a file report that its locks are gone.
func (wr *writer) tellLostLock(ino honeyant.Ino, cause error) {
	in, done := wr.inodes.peekLocked(ino)
	defer done()
	if in != nil {
		in.recordLoss(session.Loss{Err: cause})
	}
}

// commitOf builds one commit from consecutive writebacks.
func (wr *writer) commitOf(in *inode, batch []*writeback) *commit {
	first := batch[0]
	c := &commit{
		by: &wr.committer, in: in, name: "volume.Flush", parent: wr.bg.ctx, s: first.session, expect: in.expectedBy(batch),
		batch: batch,
	}
	c.upload = func(context.Context) (*meta.Commit, error) {
		for _, w := range batch {
			if err := wr.uploader.store(w, c.s); err != nil {
				return nil, err
			}
		}
		return commitOp(wr.o.Volume, batch), nil
	}
	c.conflict = func() { wr.conflict(session.Loss{Ino: in.ino}, new(metacache.Copy)) }
	for _, w := range batch {
		if !w.log.ID.IsZero() { // at most one: the log takes no record until it is committed
			c.log = w.log
		}
	}
	c.set(commitOp(wr.o.Volume, batch))
	return c
}

// reportShort sends commits to the leader at once while chunks are short, so that status counts
// them and healing begins.
func (wr *writer) reportShort() {
	if last := wr.placer.lastShort.Load(); last != 0 && time.Since(time.Unix(0, last)) < wr.o.FlushInterval {
		wr.state.StartFlush()
	}
}

// trim drops the dirty bytes at or beyond size, and returns their count. in.mu is held.
func (wr *writer) trim(in *inode, size int64) (gone int64) {
	in.dirty, gone = in.dirty.Cut(size, wr.pool.Put)
	in.dirtyBytes -= gone
	in.changes.growth = 0
	wr.unstored.dirty.Add(-gone)
	if len(in.dirty) == 0 {
		in.queue.closed.clear()
	}
	if in.deferred && len(in.dirty) == 0 {
		in.deferred = false
		in.release() // the caller has its own reference
	}
	return gone
}

// loseInode records a loss and drops all uncommitted bytes of the file.
func (wr *writer) loseInode(l session.Loss) {
	in := wr.inodes.peek(l.Ino)
	if in == nil {
		wr.losses.record(l)
		return
	}
	defer in.release()
	in.mu.Lock()
	defer in.mu.Unlock()
	wr.loseUncommitted(in, l)
}
