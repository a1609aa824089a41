package metacache

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	keys "github.com/honeyant/honeyant/meta/record"
)

// Programs have seen these changes succeed, but the leader does not have them yet. Records leave
// the journal in order, except lost ones: all up to done are acknowledged or lost. Size and age are
// bounded, since a crash of the machine loses the journal. If the leader refuses a record, those
// that build on it are lost with it.

// journal holds the local changes that the leader has not acknowledged yet. Flush, flushUpTo and
// StartFlush take mu; for the other methods it is held.
type journal struct {
	ctx       context.Context // ends the waits for a flush
	interval  time.Duration   // Options.FlushInterval
	deadline  time.Duration   // of a wait whose context has none
	flushFrom int64           // the size in bytes that triggers a flush
	wake      chan struct{}   // wakes the flusher; capacity 1

	start       func(func()) bool                                  // Options.Start
	storeClosed func([]honeyant.Ino, func(honeyant.Ino) bool) bool // Options.StoreClosed

	naming atomic.Bool // false only if all records, except inherited ones, are commits

	mu      *syncx.SpinMutex     // the State's lock; guards what follows
	records []*record            // in order
	pending map[honeyant.Ino]int // number of records that change each inode
	reads   map[honeyant.Ino]int // number of records that only read each inode
	bytes   int64                // approximate size of the records
	sent    int                  // number of records in the Flush in flight
	taken   bool                 // the flusher has a batch, which it may not have sent yet
	passes  int                  // number of first records that a sync log may carry
	// Number of records that an earlier process had in flight; sent first.
	resend  int
	awaited []*record // the records that no call may see before the leader has confirmed them
	notes   notes
	order   order

	inherited bool             // the records come from an earlier process; none was sent yet
	revoked   []lease.OpenFile // leases that they need but that were lost meanwhile

	made       uint64        // seq of the newest record
	named      uint64        // seq of the newest record that is no Commit
	done       uint64        // all records up to this seq are acknowledged or lost
	logged     uint64        // the later ones up to this seq are in a sync log
	carried    uint64        // the records up to this seq come from an expired session
	wanted     uint64        // a caller waits for the records up to this seq
	shortUntil time.Time     // until then, shortJournal records are due
	progress   chan struct{} // closed when done grows; nil if nobody waits

	oldest  time.Time        // the earliest at of any record; zero if there is none
	backlog *session.Backlog // holds item, which has the age of oldest
	item    session.BacklogItem
}

func newJournal(o *Options, mu *syncx.SpinMutex) *journal {
	j := &journal{
		ctx: o.Context, interval: o.FlushInterval, deadline: o.Deadline, flushFrom: min(max(minFlushBytes, o.Memory/8), maxRecordBytes/2),
		wake: make(chan struct{}, 1), mu: mu, backlog: session.NewBacklog(MostLate * o.FlushInterval),
		start: o.Start, storeClosed: o.StoreClosed,
	}
	j.clear()
	return j
}

// clear discards all records and wakes their waiters.
func (j *journal) clear() {
	j.records = nil
	j.pending = map[honeyant.Ino]int{}
	j.bytes = 0
	j.sent = 0
	j.resend = 0
	j.reads = map[honeyant.Ino]int{}
	j.awaited = nil
	j.taken = false
	j.passes = 0
	j.notes.clear()
	j.setOldest(time.Time{})
	j.done = j.made
	j.forgetOrder()
	j.notify()
}

// setOldest sets the time of the oldest record. Zero means that there is none.
func (j *journal) setOldest(at time.Time) {
	j.oldest = at
	if at.IsZero() {
		j.backlog.Done(&j.item)
	} else {
		j.backlog.Set(&j.item, at, 0)
	}
}

// whenChanged returns a channel that is closed when records are acknowledged or lost. It creates
// one only if wanted is set.
func (j *journal) whenChanged(wanted bool) <-chan struct{} {
	if wanted && j.progress == nil {
		j.progress = make(chan struct{})
	}
	return j.progress
}

func (j *journal) notify() {
	if j.progress != nil {
		close(j.progress)
		j.progress = nil
	}
}

// Bounds of the journal.
const (
	// Records per Flush. More need fewer commits, but this many block the leader for about 30 ms.
	maxBatch       = 1024
	maxBatchBytes  = 384 << 10 // approximate bytes per Flush
	maxRecordBytes = 4 << 20   // changes wait while the records exceed this size
	minFlushBytes  = 512 << 10 // lower bound of journal.flushFrom
	recordCost     = 160       // fixed cost of a record in bytes
	// A caller that waits behind bulk work will probably wait again. So for shortFor, the journal
	// is flushed at shortJournal records. Always doing so would make tar a sixth slower.
	shortJournal = 128
	shortFor     = 250 * time.Millisecond
	// MostLate is the backlog, in flush intervals, beyond which new changes and writes must wait.
	MostLate = 2
)

// begin returns the record for a change, or nil if it changed nothing. The caller must push it.
func (j *journal) begin(s *session.Session, l meta.Local, touched []keys.Touched) *record {
	if !slices.ContainsFunc(touched, func(t keys.Touched) bool { return t.Changed }) {
		return nil
	}
	return j.newRecord(s, l, touched)
}

func (j *journal) newRecord(s *session.Session, l meta.Local, touched []keys.Touched) *record {
	j.count(touched, 1)
	j.made++
	r := &record{
		rec: meta.JournalRecord{Now: l.Now, Ino: l.Ino, Op: l.Op}, seq: j.made, at: time.Now(), bytes: recordCost, touched: touched,
	}
	if l.Op.Code() != meta.CodeCommit {
		j.named = r.seq
	}
	switch op := l.Op.(type) {
	case *meta.Commit:
		if !op.Written.IsZero() {
			r.at = op.Written
		}
		for i := range op.Extents {
			r.bytes += int64(len(op.Extents[i].Inline)) + 48
		}
		for i := range op.Chunks {
			r.bytes += 64
			r.chunks = append(r.chunks, op.Chunks[i].ID)
			s.Chunks.Keep(op.Chunks[i].ID.Counter())
		}
	case *meta.SetXattr:
		r.bytes += int64(len(op.Value))
	case *meta.Make:
		r.bytes += int64(len(op.Target))
	}
	return r
}

// count adds n records to the counts of the inodes that they touch.
func (j *journal) count(touched []keys.Touched, n int) {
	for _, t := range touched {
		counts := j.reads
		if t.Changed {
			counts = j.pending
		}
		counts[t.Ino] += n
		if counts[t.Ino] <= 0 {
			delete(counts, t.Ino)
		}
	}
}

// needs reports whether the leader would refuse a record without the inode's lease. That includes
// inodes that it only reads, such as the ancestors of a moved directory.
func (j *journal) needs(ino honeyant.Ino) bool { return j.pending[ino] > 0 || j.reads[ino] > 0 }

// push appends the record that begin returned, and wakes the flusher if its timing changes.
func (j *journal) push(r *record) {
	j.records = append(j.records, r)
	if r.rec.Op.Code() != meta.CodeCommit {
		j.naming.Store(true)
	}
	j.bytes += r.bytes
	older := len(j.records) == 1 || r.at.Before(j.oldest)
	if older {
		j.setOldest(r.at)
	}
	if older || j.full() {
		j.wakeFlusher()
	}
}

// full reports whether there are enough records for a flush.
func (j *journal) full() bool {
	return j.bytes >= j.flushFrom || len(j.records) >= shortJournal && time.Now().Before(j.shortUntil)
}

// nextBatch returns the records for the next Flush, or how long to wait until they are due. The
// journal must not be empty.
func (j *journal) nextBatch() (batch []*record, wait time.Duration) {
	if age, limit := time.Since(j.oldest), j.dueAge(); max(j.wanted, j.order.needed) <= j.done && !j.full() && age < limit {
		return nil, limit - age
	}
	if j.resend == 0 && j.heldBack() {
		return nil, time.Hour // markWhole wakes the flusher
	}
	j.taken = true
	// Resend exactly the batch that an earlier process sent, under the same sequence number.
	if n := j.resend; n > 0 {
		j.resend = 0
		return slices.Clone(j.records[:n]), 0
	}
	var size int64
	for n, r := range j.records {
		if n == maxBatch || n > 0 && size+r.bytes > maxBatchBytes {
			break
		}
		size += r.bytes
		batch = append(batch, r)
	}
	return j.inOrder(batch), 0
}

// dueAge returns the age at which the records are flushed. It leaves time for closed files.
func (j *journal) dueAge() time.Duration {
	if len(j.order.overtaken) > 0 {
		return j.interval * 3 / 4
	}
	return maxRecordAge(j.interval)
}

// carrying reports whether records of an expired session are left. Their held state is gone, so
// every call must wait for them.
func (j *journal) carrying() bool { return j.done < j.carried }

// late reports whether the journal is so large or so old that changes must wait.
func (j *journal) late() bool {
	return len(j.records) > 0 && (j.bytes > maxRecordBytes || time.Since(j.records[0].at) > MostLate*j.interval)
}

func (j *journal) wakeFlusher() { wait.Wake(j.wake) }

// takeOff removes the first n records, and those that are lost.
func (j *journal) takeOff(n int) {
	left := len(j.records)
	j.records = append(j.records[:0], slices.DeleteFunc(j.records[n:], func(r *record) bool { return r.lost })...)
	clear(j.records[len(j.records):left])
	j.done = j.made
	j.taken = false
	j.passes = 0
	if len(j.records) > 0 {
		j.done = j.records[0].seq - 1
	}
	j.naming.Store(j.done < j.named)
	j.awaited = slices.DeleteFunc(j.awaited, func(r *record) bool { return r.lost || r.seq <= j.done })
	var oldest time.Time
	for _, r := range j.records {
		if oldest.IsZero() || r.at.Before(oldest) {
			oldest = r.at
		}
	}
	j.setOldest(oldest)
	j.notify()
}

// Flush waits until all earlier changes are durable on a quorum or lost. Losses are recorded
// (Files.Lose) before it returns.
func (j *journal) Flush(ctx context.Context) error { return j.flushUpTo(ctx, math.MaxUint64) }

// flushUpTo is Flush, but waits only for the records up to seq.
func (j *journal) flushUpTo(ctx context.Context, seq uint64) error {
	ctx, cancel := session.Bounded(ctx, j.deadline)
	defer cancel()
	j.mu.Lock()
	want := min(j.wantAll(), seq)
	if want <= j.order.whole && want > j.order.needed {
		j.order.needed = want
		j.wakeFlusher()
	}
	if len(j.records) > shortJournal/8 {
		j.shortUntil = time.Now().Add(shortFor)
	}
	for j.done < want {
		moved := j.whenChanged(true)
		j.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-j.ctx.Done():
			return context.Cause(j.ctx)
		}
		j.mu.Lock()
	}
	j.mu.Unlock()
	return nil
}

// StartFlush is Flush without the wait.
func (j *journal) StartFlush() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.wantAll()
}

// wantAll makes all records due, and returns the number of the last. mu is held.
func (j *journal) wantAll() uint64 {
	want := j.made
	if want > j.wanted && want > j.done {
		j.wanted = want
		j.wakeFlusher()
	}
	if want > j.order.whole {
		j.catchUp() // now, and not only after the Flush in flight
	}
	return want
}

// maxRecordAge returns the age at which changes are flushed.
func maxRecordAge(flushInterval time.Duration) time.Duration { return flushInterval * 7 / 8 }

// settle releases what a finished record holds: its chunks' counters, its pending counts and its
// ledger note. mu is held.
func (j *journal) settle(s *session.Session, r *record) {
	for _, id := range r.chunks {
		s.Settle(id)
	}
	j.count(r.touched, -1)
	j.bytes -= r.bytes
	j.notes.settle(r)
}

// await marks a record whose caller waits for the leader's confirmation. mu is held.
func (j *journal) await(r *record, request uint64) {
	r.awaited = true
	r.request = request
	j.awaited = append(j.awaited, r)
}

// seesUnconfirmed reports whether the result of op could reveal a change whose caller is still
// waiting for confirmation. mu is held.
func (j *journal) seesUnconfirmed(op meta.Op) bool {
	if len(j.awaited) == 0 {
		return false
	}
	switch op.(type) {
	case *meta.Lookup, *meta.ReadDir, *meta.Make, *meta.Link, *meta.Unlink, *meta.Rmdir, *meta.Rename:
	default:
		return false
	}
	for _, n := range namedBy(op) {
		for _, r := range j.awaited {
			changes := func(t keys.Touched) bool { return t.Changed && t.Ino == n.ino }
			if slices.Contains(namedBy(r.rec.Op), n) || n.name == "" && slices.ContainsFunc(r.touched, changes) {
				return true
			}
		}
	}
	return false
}

// tainted is the set of files, new inodes and names that refused changes involved, as at the leader
// (meta.Flush). A later change that involves any of them depends on a state that never existed.
type tainted struct {
	inos  map[honeyant.Ino]bool
	names map[named]bool
}

func (t *tainted) concerns(r *record) bool {
	for _, n := range namedBy(r.rec.Op) {
		if n.name != "" && t.names[n] {
			return true
		}
	}
	for i := range r.touched {
		if t.inos[r.touched[i].Ino] {
			return true
		}
	}
	return false
}

func (t *tainted) add(s *meta.Shadow, r *record) {
	for _, n := range namedBy(r.rec.Op) {
		if n.name != "" {
			t.names[n] = true
		}
	}
	for i := range r.touched {
		if ino := r.touched[i].Ino; ino == r.rec.Ino || !s.IsDir(ino) {
			t.inos[ino] = true
		}
	}
}

// markLost marks the records that are lost because some of the first n were refused, and stops
// local changes to their inodes. It returns the newly marked ones. mu is held.
func (j *journal) markLost(shadow *meta.Shadow, n int, refused map[*record]honeyant.Kind) (more []*record) {
	if len(refused) == 0 {
		return nil
	}
	t := tainted{map[honeyant.Ino]bool{}, map[named]bool{}}
	for i, r := range j.records {
		_, bad := refused[r]
		if !r.lost && !bad && (i < n || !t.concerns(r)) {
			continue
		}
		t.add(shadow, r)
		if r.lost {
			continue
		}
		r.lost = true
		r.refused = true
		more = append(more, r)
		for i := range r.touched {
			shadow.Leave(r.touched[i].Ino)
		}
	}
	return more
}

// markAllLost marks all records as lost, and returns the newly marked ones. mu is held.
func (j *journal) markAllLost() (lost []*record) {
	for _, r := range j.records {
		if !r.lost {
			r.lost = true
			lost = append(lost, r)
		}
	}
	return lost
}

// Backlog returns the backlog that tracks the age of the unflushed changes.
func (j *journal) Backlog() *session.Backlog { return j.backlog }
