package metacache

import (
	"context"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// A file's bytes enter the journal after their upload, and so behind the changes that its program
// made after the close. If a Flush ended in between and the machine fell silent, others would find
// a marker or a new name beside an empty file. So a Flush ends only where no closed file has been
// overtaken. To get such a place, the journal lets further changes wait, and has those files
// committed.

// order follows the closed files whose bytes may be uncommitted. It is guarded by State.mu.
type order struct {
	closed    map[honeyant.Ino]struct{} // no change has followed their close
	overtaken map[honeyant.Ino]bool     // one has; true once the file has a later commit
	unasked   []honeyant.Ino            // those of overtaken that Options.StoreClosed has yet to get
	// storing is closed when overtaken is empty again. It is nil unless changes wait for that.
	storing chan struct{}

	whole   uint64 // seq of the last record at which a Flush may end
	needed  uint64 // the records up to this seq go without waiting for later ones
	bytes   int64  // of the records after whole
	counted int    // those of them that are the first commit of an overtaken file

	carried []honeyant.Ino // overtaken when their session expired; see takeOvertaken
}

// NoteClosed notes that a program has closed a file whose bytes are not committed.
func (j *journal) NoteClosed(ino honeyant.Ino) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.storeClosed == nil {
		return
	}
	if len(j.order.closed) >= maxBatch { // only bounds the memory
		j.overtake(nil)
		j.catchUp()
	}
	j.order.closed[ino] = struct{}{}
}

// overtake notes that a change follows all closed files but the given ones. mu is held.
func (j *journal) overtake(but []honeyant.Ino) {
	o := &j.order
	for ino := range o.closed {
		if !slices.Contains(but, ino) {
			delete(o.closed, ino)
			o.overtaken[ino] = false
			o.unasked = append(o.unasked, ino)
		}
	}
}

// keepOrder is called for the newest record, and notes whether a Flush may end with it. nameless
// reports whether a file has lost its last name: its bytes no longer matter. mu is held.
func (j *journal) keepOrder(r *record, nameless func(honeyant.Ino) bool) {
	o := &j.order
	if r.rec.Op.Code() != meta.CodeCommit && len(o.closed)+len(o.overtaken) > 0 {
		for _, t := range r.touched {
			if t.Changed && nameless(t.Ino) {
				o.forget(t.Ino)
			}
		}
		j.overtake(nil)
	}
	if len(o.overtaken) == 0 {
		j.markWhole()
		return
	}
	if o.bytes == 0 {
		j.wakeFlusher() // see dueAge
	}
	r.partial = true
	o.bytes += r.bytes
	if ino := InodeOf(r.rec.Op); j.awaitsCommit(r.rec.Op) && !o.overtaken[ino] {
		o.overtaken[ino] = true
		o.counted++
	}
	// The other files add a commit each, and all must fit into one batch.
	if int(r.seq-o.whole)+len(o.overtaken)-o.counted >= maxBatch-maxBatch/16 || o.bytes >= maxBatchBytes/2 {
		j.catchUp()
	}
}

// markWhole notes that no file is overtaken, and lets changes go on. mu is held.
func (j *journal) markWhole() {
	o := &j.order
	if n := len(j.records); n > 0 {
		j.records[n-1].partial = false
	}
	o.whole = j.made
	o.bytes = 0
	o.counted = 0
	o.unasked = o.unasked[:0]
	if o.storing != nil {
		close(o.storing)
		o.storing = nil
		o.needed = j.made
		j.wakeFlusher()
	}
}

// forgetOrder gives up waiting for closed files. mu is held.
func (j *journal) forgetOrder() {
	j.order.closed = map[honeyant.Ino]struct{}{}
	j.order.overtaken = map[honeyant.Ino]bool{}
	j.markWhole()
}

// catchUp starts to commit the overtaken files. Other changes wait meanwhile. mu is held.
func (j *journal) catchUp() {
	o := &j.order
	if len(o.overtaken) == 0 || o.storing != nil {
		return
	}
	storing := make(chan struct{})
	o.storing = storing
	j.notify() // commits may be waiting for a late journal
	started := j.start(func() {
		for inos := j.nextToStore(storing); len(inos) > 0; inos = j.nextToStore(storing) {
			if !j.storeClosed(inos, j.isOvertaken) {
				j.keepForNextSession(inos)
			}
		}
	})
	if !started {
		j.forgetOrder()
	}
}

func (j *journal) isOvertaken(ino honeyant.Ino) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, overtaken := j.order.overtaken[ino]
	return overtaken
}

func (j *journal) keepForNextSession(inos []honeyant.Ino) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.order.carried = append(j.order.carried, inos...)
}

// forget stops waiting for a file. mu is held.
func (o *order) forget(ino honeyant.Ino) {
	if o.overtaken[ino] {
		o.counted--
	}
	delete(o.closed, ino)
	delete(o.overtaken, ino)
}

// nextToStore returns the files that were overtaken since its last call. If there are none, it ends
// the wait that storing stands for.
func (j *journal) nextToStore(storing chan struct{}) []honeyant.Ino {
	j.mu.Lock()
	defer j.mu.Unlock()
	o := &j.order
	if o.storing != storing {
		return nil
	}
	files := map[honeyant.Ino]bool{}
	for _, ino := range o.unasked {
		if _, overtaken := o.overtaken[ino]; overtaken {
			files[ino] = true
		}
	}
	o.unasked = nil
	if len(files) == 0 {
		clear(o.overtaken)
		j.markWhole()
	}
	return slices.Sorted(maps.Keys(files))
}

// inOrder cuts a batch to the last record at which a Flush may end. If none is within the batch,
// the order has been lost to a bound, and the batch stays as it is. mu is held.
func (j *journal) inOrder(batch []*record) []*record {
	for n := len(batch); n >= max(1, j.passes); n-- {
		if r := batch[n-1]; !r.partial && (r.seq <= j.order.whole || len(j.order.overtaken) == 0) {
			return batch[:n]
		}
	}
	return batch
}

// heldBack reports whether a due Flush must wait for closed files, and has those committed. mu is
// held.
func (j *journal) heldBack() bool {
	o := &j.order
	if len(o.overtaken) == 0 || o.needed > j.done && j.passes <= j.wholeRecords() || j.wholeRecords() >= maxBatch/2 {
		return false
	}
	j.catchUp()
	return o.storing != nil
}

// wholeRecords returns how many records could be sent now. mu is held.
func (j *journal) wholeRecords() int {
	n, _ := slices.BinarySearchFunc(j.records, j.order.whole, func(r *record, whole uint64) int {
		if r.seq <= whole {
			return -1
		}
		return 1
	})
	return n
}

// awaitClosed lets a change that goes to the leader wait for the files that were closed before.
// inos are those that it may change. If ctx ends, the journal goes on waiting.
func (j *journal) awaitClosed(ctx context.Context, op meta.Op, inos []honeyant.Ino) error {
	if !follows(op) {
		return nil
	}
	if !isRemoval(op) {
		inos = nil
	}
	j.mu.Lock()
	j.overtake(inos)
	j.catchUp()
	storing := j.order.storing
	j.mu.Unlock()
	if storing == nil {
		return nil
	}
	select {
	case <-storing:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// follows reports whether a change at the leader can tell others that a closed file is ready.
func follows(op meta.Op) bool {
	switch op := op.(type) {
	case *meta.SetAttr, *meta.SetXattr, *meta.RemoveXattr, *meta.Unlock:
		return true
	case *meta.SwapLocks:
		return !slices.ContainsFunc(op.Locks, meta.IsDelegation)
	case *meta.Commit:
		return op.Append
	}
	return changesName(op)
}

// awaitsCommit reports whether the journal is held back for the file that op commits. mu is held.
func (j *journal) awaitsCommit(op meta.Op) bool {
	commit, ok := op.(*meta.Commit)
	if !ok || commit.Append {
		return false
	}
	_, overtaken := j.order.overtaken[commit.Ino]
	return overtaken
}

// flushBefore is Flush for a change that goes to the leader. The commit of an overtaken file goes
// ahead of the records that wait for it. If it builds on one of them, they go without it.
func (j *journal) flushBefore(ctx context.Context, op meta.Op) error {
	j.mu.Lock()
	awaited, whole := j.awaitsCommit(op), j.order.whole
	j.mu.Unlock()
	if !awaited {
		return j.Flush(ctx)
	}
	if err := j.flushUpTo(ctx, whole); err != nil {
		return err
	}
	j.mu.Lock()
	builds := j.pending[InodeOf(op)] > 0
	if builds {
		j.order.forget(InodeOf(op))
	}
	if len(j.order.overtaken) == 0 {
		j.markWhole()
	}
	j.mu.Unlock()
	if builds {
		return j.Flush(ctx)
	}
	return nil
}
