package handover

import (
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Writer writes records to a ledger. Each is valid when its method returns. The zero Writer
// discards them. It is safe for concurrent use.
type Writer struct {
	l          *Ledger
	connection uint32
}

// To returns a Writer for l, which may be nil.
func To(l *Ledger) Writer { return Writer{l: l} }

func (w Writer) key(kind uint16, id uint64) LedgerKey {
	return LedgerKey{Kind: kind, Of: w.connection, ID: id}
}

func (w Writer) set(kind uint16, id uint64, fields func(*wire.Codec)) {
	if w.l != nil {
		room := scratch.Get().(*[scratchSize]byte)
		w.l.Set(w.key(kind, id), wire.Newest.Append(room[:0], fields))
		scratch.Put(room)
	}
}

// scratch has room to encode most records. The ledger copies them.
var scratch = sync.Pool{New: func() any { return new([scratchSize]byte) }}

const scratchSize = 4 << 10

func (w Writer) drop(kind uint16, id uint64) { w.l.Delete(w.key(kind, id)) }

// mark sets or deletes a record without a value.
func (w Writer) mark(kind uint16, id uint64, on bool) {
	if on {
		w.l.Set(w.key(kind, id), nil)
	} else {
		w.drop(kind, id)
	}
}

// Session records how the next daemon can resume s.
func (w Writer) Session(s *metaclient.Session) {
	if saved, ok := s.Saved(); ok {
		w.set(kindSession, 0, sessionFields(&saved))
	} else {
		w.drop(kindSession, 0)
	}
}

// Locks is vfs.Options.OnLocks. A nil list deletes the record.
func (w Writer) Locks(ino honeyant.Ino, list filelock.List) {
	if list == nil {
		w.drop(kindLocks, uint64(ino))
	} else {
		w.set(kindLocks, uint64(ino), lockFields(&list, new(false)))
	}
}

// AgreedLocks is Locks for a list that the leader has too.
func (w Writer) AgreedLocks(ino honeyant.Ino, list filelock.List) {
	w.set(kindLocks, uint64(ino), lockFields(&list, new(true)))
}

// Change records a change in the journal.
func (w Writer) Change(c *Change) { w.set(kindChange, c.Seq, c.fields) }

// DropChange deletes a change that is applied or lost.
func (w Writer) DropChange(seq uint64) { w.drop(kindChange, seq) }

// Base records the leader's version of an inode that changes depend on.
func (w Writer) Base(ino honeyant.Ino, version uint64) {
	w.set(kindBase, uint64(ino), numberFields(&version))
}

// DropBase deletes what Base recorded.
func (w Writer) DropBase(ino honeyant.Ino) { w.drop(kindBase, uint64(ino)) }

// Flush records a Flush before it is sent.
func (w Writer) Flush(f Flush) { w.set(kindFlush, 0, f.fields) }

// Done records that the leader has applied the changes up to seq.
func (w Writer) Done(seq uint64) { w.set(kindDone, 0, numberFields(&seq)) }

// DropJournal deletes all records of the journal.
func (w Writer) DropJournal() {
	for _, kind := range []uint16{kindChange, kindBase, kindFlush, kindDone} {
		for id := range w.l.All(kind, 0) {
			w.drop(kind, id)
		}
	}
}

// Content records what a file's buffered bytes build on.
func (w Writer) Content(ino honeyant.Ino, c Content) { w.set(kindContent, uint64(ino), c.fields) }

// DropContent deletes what Content recorded.
func (w Writer) DropContent(ino honeyant.Ino) { w.drop(kindContent, uint64(ino)) }

// Loss records whether a file has a loss that no program has been told of.
func (w Writer) Loss(ino honeyant.Ino, untold bool) { w.mark(kindLoss, uint64(ino), untold) }

// Revived records whether a directory has its second generation.
func (w Writer) Revived(dir honeyant.Ino, second bool) { w.mark(kindRevived, uint64(dir), second) }

// StalePages records whether the kernel may have pages of a file that were changed under a lost
// lock.
func (w Writer) StalePages(ino honeyant.Ino, stale bool) { w.mark(kindStale, uint64(ino), stale) }

// keptRequests is the number of calls that the ledger remembers.
const keptRequests = 4096

// Ring records the latest calls. Each record replaces the oldest. It is safe for concurrent use.
type Ring struct {
	w    Writer
	last atomic.Uint64 // the position of the newest record
}

// Ring continues the ring that an earlier daemon left. A ledger has one Ring at a time.
func (w Writer) Ring(left Requests) *Ring {
	r := &Ring{w: w}
	r.last.Store(left.last)
	r.Add(left.unrecorded)
	return r
}

// Add records the progress of a call, unless its number is 0.
func (r *Ring) Add(q Request) {
	if q.Number != 0 && q.Number != Repeated {
		r.w.set(kindRequest, r.last.Add(1)%keptRequests, q.fields)
	}
}

// MountWriter is a Writer for the records of one mount.
type MountWriter struct{ w Writer }

// ToMount returns a MountWriter for the connection with this number.
func ToMount(l *Ledger, connection uint32) MountWriter {
	return MountWriter{Writer{l, connection}}
}

// Clear deletes all records of the connection. An earlier mount may have had its number.
func (m MountWriter) Clear() { m.w.l.Drop(m.w.connection) }

// Mount records the mount. From then on the next daemon can resume it.
func (m MountWriter) Mount(mount *Mount) { m.w.set(kindMount, 0, mount.fields) }

// File records an open file.
func (m MountWriter) File(handle uint64, f *File) { m.w.set(kindFile, handle, f.fields) }

// DropFile deletes a released file.
func (m MountWriter) DropFile(handle uint64) { m.w.drop(kindFile, handle) }

// Dir records an open directory.
func (m MountWriter) Dir(handle uint64, ino honeyant.Ino) {
	m.w.set(kindDir, handle, numberFields((*uint64)(&ino)))
}

// DropDir deletes a released directory.
func (m MountWriter) DropDir(handle uint64) { m.w.drop(kindDir, handle) }

// Bound records whether a file is the root of a bind mount.
func (m MountWriter) Bound(ino honeyant.Ino, on bool) { m.w.mark(kindBound, uint64(ino), on) }
