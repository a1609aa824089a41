package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// durability says how far a call must take a file's written bytes.
type durability uint8

const (
	buffered  durability = iota // no further
	committed                   // to the journal if the file is private, else to the leader
	durable                     // to a sync log or the leader, with all earlier changes of names
	atLeader                    // to the leader, with the whole journal
)

// flush takes the bytes that are dirty at the time of the call as far as wanted. It returns no
// error for a lost writeback: File.report does that, once per File.
func (wr *writer) flush(ctx context.Context, in *inode, want durability) error {
	if want == buffered {
		return nil
	}
	if want == durable {
		wr.closer.noteSync()
	}
	if want == durable && !wr.reportsEarly(in) && wr.logs.append(ctx, in) {
		return wr.state.FlushFor(ctx, metacache.DurableNames, 0)
	}
	in.mu.Lock()
	w := wr.startWriteback(in)
	in.mu.Unlock()
	if w != nil {
		wr.packer.hurry(in)
		if err := w.await(ctx); err != nil {
			return err
		}
	}
	if want == committed {
		return wr.state.FlushFor(ctx, metacache.SharedFile, in.ino)
	}
	return wr.state.Flush(ctx)
}

// atLock returns what a lock or unlock needs: the bytes must be durable if other machines use the
// file.
func (wr *writer) atLock(ctx context.Context, in *inode) durability {
	if !wr.state.Private(in.ino) {
		if !wr.state.Holds(in.ino) && wr.state.TakesCommits(in.ino) {
			return atLeader // its lease is going back, and a commit would stay in the journal
		}
		return committed
	}
	if !wr.state.LockedInTurns(in.ino) {
		return buffered
	}
	in.mu.Lock()
	l, logged := in.log, in.allLogged()
	in.mu.Unlock()
	if logged && l.appending.Take(ctx) == nil { // another thread's append may be under way, and fail
		l.appending.Give()
		if !l.ended() {
			return buffered
		}
	}
	return atLeader
}

// commitData commits the written bytes of a file, to the journal if it is held.
func (wr *writer) commitData(ctx context.Context, ino honeyant.Ino) error {
	in := wr.inodes.peek(ino)
	if in == nil {
		return nil
	}
	defer in.release()
	// Wait for an append that has seen the file as held. Later ones see that it is not.
	if err := in.lockWriter(ctx); err != nil {
		return err
	}
	in.write.Give()
	return wr.flush(ctx, in, committed)
}

// drain waits until all writes are stored or lost, and returns the first loss of written bytes.
func (wr *writer) drain(ctx context.Context) (first, err error) {
	var last []*writeback
	for _, in := range wr.inodes.written() {
		in.mu.Lock()
		if f := wr.startWriteback(in); f != nil {
			last = append(last, f)
		}
		in.mu.Unlock()
	}
	for _, f := range last {
		if err := f.await(ctx); err != nil {
			return nil, fault(ctx, "volume.Sync", "", err)
		}
		if first == nil && f.lost() {
			first = f.err
		}
	}
	if err := wr.state.Flush(ctx); err != nil {
		return nil, fault(ctx, "volume.Sync", "", err)
	}
	return first, nil
}

// runFlusher runs until the volume is closed. All inodes have the same interval, so an inode that
// becomes dirty while the timer runs is never due before it.
func (wr *writer) runFlusher() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		wr.flusher.idle.Store(true)
		next, any := wr.flushDue()
		if any {
			wr.flusher.idle.Store(false)
			timer.Reset(time.Until(next))
		}
		select {
		case <-wr.flusher.wake:
		case <-timer.C:
		case <-wr.bg.ctx.Done():
			return
		}
	}
}

// heldDirtyAge returns how long bytes stay dirty under exclusive leases. It is less than
// flushInterval, because their commit still has to reach the leader with the journal.
func heldDirtyAge(flushInterval time.Duration) time.Duration { return flushInterval * 3 / 4 }

// flushDue starts the writebacks that are due now or soon, and returns when the next is due.
//
// With exclusive leases it starts them earlier, so that their commits reach the leader together
// with the names of new files, within FlushInterval. It then also includes much younger writes:
// larger batches of small files need fewer chunks and commits.
func (wr *writer) flushDue() (next time.Time, any bool) {
	interval := wr.o.FlushInterval
	company := interval / 20
	if wr.link.Current().Exclusive {
		interval = heldDirtyAge(interval)
		company = interval * 2 / 3
	}
	soon := time.Now().Add(company)
	all := wr.inodes.written()
	due := int64(0)
	for _, in := range all {
		in.mu.Lock()
		if len(in.dirty) > 0 && !in.dirtySince.Add(interval).After(soon) {
			due++
		}
		in.mu.Unlock()
	}
	wr.flusher.noteBatch(due)
	start := func() { next, any = wr.startDue(all, interval, soon) }
	if due < fewWritebacks {
		start()
	} else {
		wr.packer.gather(start) // or the scheduler would decide how many chunks they take
	}
	return next, any
}

// startDue starts the writebacks that are due until soon, and returns when the next one is.
func (wr *writer) startDue(all []*inode, interval time.Duration, soon time.Time) (next time.Time, any bool) {
	for _, in := range all {
		in.mu.Lock()
		if len(in.dirty) > 0 {
			due := in.dirtySince.Add(interval)
			if !due.After(soon) {
				wr.startWriteback(in)
			} else if !any || due.Before(next) {
				next, any = due, true
			}
		}
		in.mu.Unlock()
	}
	return next, any
}

// relieve starts writing back all dirty bytes once they fill half of the buffer pool, so that
// writers need not wait for memory.
func (wr *writer) relieve() {
	fl := wr.flusher
	if wr.unstored.dirty.Load() < wr.pool.Limit()/2 || !fl.relieving.CompareAndSwap(false, true) {
		return
	}
	if !wr.bg.start(func() {
		wr.writeBackAll()
		fl.relieving.Store(false)
	}) {
		fl.relieving.Store(false)
	}
}

// writeBackTogether starts the writebacks of many inodes at once, so that small files share chunks.
// It does not wait. It does nothing for a few inodes: committing those inline, one by one, is
// faster.
func (wr *writer) writeBackTogether(inos []honeyant.Ino) {
	if len(inos) < fewWritebacks {
		return
	}
	wr.flusher.noteBatch(int64(len(inos)))
	wr.packer.gather(func() {
		for _, ino := range inos {
			if in := wr.inodes.peek(ino); in != nil {
				in.mu.Lock()
				wr.startWriteback(in)
				in.mu.Unlock()
				in.release()
			}
		}
	})
}

// writeBackAll starts the writeback of all dirty bytes, to free memory.
func (wr *writer) writeBackAll() {
	all := wr.inodes.written()
	wr.flusher.noteBatch(int64(len(all)))
	for _, in := range all {
		in.mu.Lock()
		wr.startWriteback(in)
		in.mu.Unlock()
	}
}
