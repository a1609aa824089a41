package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// waitForBacklog throttles a writer while earlier writes under its policy are late in reaching
// stable storage. This limits what a crash of this machine can lose (rule 20). WriteAt exempts
// synchronous writers, since they wait for each write anyway. It also exempts kernel writeback: a
// lease recall may be waiting for it.
func (wr *writer) waitForBacklog(ctx context.Context, in *inode, off, n int64) error {
	if w := in.queue.stuck(); w != nil {
		if err := w.await(ctx); err != nil {
			return fault(ctx, "volume.Write", in.object(), err)
		}
	}
	records := wr.state.Backlog()
	if !wr.lanes.late() && !records.Late() {
		return nil
	}
	ctx, cancel := wr.o.within(ctx)
	defer cancel()
	err := wr.waitForLane(ctx, in, off, n)
	if err == nil {
		err = records.Wait(ctx, n, false)
	}
	if err != nil {
		return fault(ctx, "volume.Write", in.object(), err)
	}
	return nil
}

// waitForLane waits for the backlog of the file's policy.
func (wr *writer) waitForLane(ctx context.Context, in *inode, off, n int64) error {
	if !wr.lanes.late() {
		return nil
	}
	wr.placer.policies.refreshPolicy(ctx, in) // a newer one may allow other stores
	l, little := wr.laneOf(in), in.unstored()+n <= maxPacked
	if off+n > honeyant.InlineLimit {
		return l.backlog.Wait(ctx, n, little)
	}
	// These bytes go into the metadata if the stores fail.
	working, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := l.onFailure(cancel)
	defer stop()
	if l.backlog.Wait(working, n, little) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// laneOf returns the lane of the file's cached policy. The upload corrects it.
func (wr *writer) laneOf(in *inode) *lane {
	policy, _ := wr.placer.policies.knownPolicy(in)
	return wr.lanes.of(policy)
}

// buffer copies p into the dirty runs, and returns how many bytes it copied. It calls recheck
// each time it has taken in.mu, and stops at an error. in.write is held.
func (wr *writer) buffer(ctx context.Context, in *inode, p []byte, off int64, w WriteFlags, recheck func() error) (int, error) {
	pool, killPriv := wr.pool, w.KillPriv
	by := wr.client.fences.AuthorOf(metacache.ThreadOf(ctx), wr.client.state.Naming())
	policy, known := wr.placer.policies.knownPolicy(in)
	l := wr.lanes.of(policy)
	memory := l.memory
	if off+int64(len(p)) <= honeyant.InlineLimit && l.failing.Load() {
		memory = pool.Common() // these bytes need no store
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.queue.lane = l
	in.queue.guessed = !known
	wr.closer.beforeWrite(in, int64(len(p)))
	in.changes.noteWrite(w)
	if in.timesSet { // a program set the times after the dirty bytes were written
		wr.startWriteback(in)
		in.timesSet = false
	}
	in.stampWrite()
	ready := func() (err error) {
		for err = recheck(); err == nil && in.logLost; {
			if err = in.awaitReplay(ctx); err == nil {
				err = recheck()
			}
		}
		return err
	}
	if err := ready(); err != nil {
		return 0, err
	}
	if !in.entrusted && ctx.Value(metacache.RequestKey{}) != handover.Repeated {
		in.entrusted = true
		for _, r := range in.dirty {
			r.Buf.SetRepeated(false)
		}
	}
	n := 0
	for n < len(p) {
		at := off + int64(n)
		if in.changes.growth != 0 && at != in.size() {
			in.changes.growth = 0
		}
		in.log.noteOverwrite(in.dirty, p[n:], at)
		took, grown := in.dirty.Write(p[n:], at)
		if took > 0 {
			in.noteAuthors(by)
			clean := in.dirtyBytes == 0 && len(in.queue.list) == 0
			wr.grow(in, grown, killPriv)
			if w.atEnd {
				in.expectEnd(at, clean)
			}
			in.log.noteWrite(at, grown)
			n += took
			wr.writeBackFull(in, memory, off+int64(n))
			continue
		}
		left := in.dirty.GapAt(at, int64(len(p)-n))
		if r := in.dirty.EndingAt(at); r != nil && r.Full() && wr.enlarge(in, memory, r, killPriv) {
			continue
		}
		b := memory.Try(in.classAt(at, left))
		if b == nil {
			class := in.classAt(at, left)
			in.mu.Unlock()
			var err error
			b, err = wr.waitBuffer(ctx, memory, class)
			in.mu.Lock()
			if err != nil {
				return n, err
			}
			if err := ready(); err != nil {
				pool.Put(b)
				return 0, err // the bytes copied so far were lost with the session
			}
		}
		b.Begin(uint64(in.ino), at)
		b.SetRepeated(!in.entrusted)
		if killPriv {
			b.KillPriv()
		}
		in.dirty = in.dirty.Insert(&DirtyRun{Off: at, Buf: b})
	}
	if len(in.dirty) >= maxRuns || memory.Pressed(in.dirtyBytes) {
		wr.startWriteback(in)
	}
	return n, nil
}

// enlarge moves a run to a buffer of the next class, and reports whether it could. in.mu is held.
func (wr *writer) enlarge(in *inode, memory *buffers.Account, r *DirtyRun, killPriv bool) bool {
	if r.Buf.Class >= memory.Top() {
		return false
	}
	b := memory.Try(r.Buf.Class + 1)
	if b == nil {
		return false
	}
	if b.Class <= r.Buf.Class { // the top has just fallen
		wr.pool.Put(b)
		return false
	}
	copy(b.B, r.Bytes())
	b.Begin(uint64(in.ino), r.Off)
	b.SetRepeated(!in.entrusted)
	b.Filled(r.N)
	if in.killPriv || killPriv {
		b.KillPriv()
	}
	wr.pool.Put(r.Buf)
	r.Buf = b
	return true
}

// classAt returns the size class for a new buffer. A write that continues a stream of full chunks
// gets a whole chunk, which is worth waiting for. Any other gets the class that fits. in.mu is
// held.
func (in *inode) classAt(at, left int64) int {
	if in.streamEnd == at {
		return buffers.TopClass
	}
	return buffers.FitClass(left)
}

func (wr *writer) waitBuffer(ctx context.Context, memory *buffers.Account, class int) (*buffers.Buffer, error) {
	ctx, cancel := wr.o.within(ctx)
	defer cancel()
	return memory.Get(ctx, class, wr.writeBackAll)
}

// stampWrite sets the time of the dirty bytes, later than that of any writeback. A commit whose
// time is not later would add a nanosecond to the mtime that programs have seen. in.mu is held.
func (in *inode) stampWrite() {
	in.lastWrite = honeyant.TimeOf(time.Now())
	for _, w := range in.queue.list {
		if !w.at.Before(in.lastWrite) {
			in.lastWrite = w.at.AfterBy1()
		}
	}
}

// grow counts new dirty bytes. in.mu is held.
func (wr *writer) grow(in *inode, grown int, killPriv bool) {
	if in.dirtyBytes == 0 {
		in.stampWrite() // a writeback may have begun in the middle of this write
		in.dirtyLeased = false
		in.dirtySince = time.Now()
		in.noteWritten()
		wr.flusher.noticeDirty()
		in.noteContent()
	}
	in.noteLeasedWrite()
	in.dirtyBytes += int64(grown)
	wr.unstored.dirty.Add(int64(grown))
	in.killPriv = in.killPriv || killPriv
}

// writeBackFull starts a writeback if the run that ends at off fills a buffer of the largest size.
// The program fills the next buffer while this one uploads. in.mu is held.
func (wr *writer) writeBackFull(in *inode, memory *buffers.Account, off int64) {
	if r := in.dirty.EndingAt(off); r != nil && r.Full() && r.Buf.Class >= memory.Top() {
		wr.startWriteback(in)
		in.streamEnd = off
	}
}

// noteAuthors records who has written the next bytes. in.mu is held.
func (in *inode) noteAuthors(by fence.Authors) {
	if in.dirtyBytes == 0 && len(in.queue.list) == 0 {
		in.authors = by
	} else {
		in.authors = in.authors.With(by)
	}
}

// stuck returns the oldest writeback if its stores do not answer.
func (q *writebackQueue) stuck() *writeback {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) > 0 && (q.list[0].stuck || q.list[0].stalled()) {
		return q.list[0]
	}
	return nil
}
