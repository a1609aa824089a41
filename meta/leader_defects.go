package meta

import (
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
)

// An item is one of the things that a background operation works through. If the operation fails
// at one, the leader sets that item aside and evaluates the operation again (rule 47).
type item struct {
	op   Code
	kind string // for people
	id   uint64
}

// The kinds of items.
const (
	itemInode      = "inode"
	itemData       = "deleted data"
	itemTrashEntry = "trash entry"
	itemTrashNotes = "the notes on trash entry"
	itemTrashDue   = "the trash notes due at"
)

const (
	// maxAside bounds the items that are set aside. With more, the fault is hardly theirs.
	maxAside = 64
	// asideFor is when they are tried again, which also keeps them in status.
	asideFor = 10 * time.Minute
)

// asideItems are the items that operations pass over. Only the evaluation goroutine uses it.
type asideItems struct {
	items map[item]bool
	since time.Time
}

// has reports whether an item is set aside. A nil set has none.
func (a *asideItems) has(it item) bool {
	return a != nil && a.items[it] && time.Since(a.since) < asideFor
}

// blame sets aside the item at which an evaluation has failed, and reports whether it did.
func (a *asideItems) blame(ev *evaluated) bool {
	if ev.err == nil || ev.tx.item == (item{}) {
		return false
	}
	ev.tx.defects.Note(workOf(ev.tx.op, ev.tx.item), ev.err)
	if time.Since(a.since) >= asideFor {
		*a = asideItems{items: map[item]bool{}, since: time.Now()}
	}
	if a.items[ev.tx.item] || len(a.items) == maxAside {
		return false
	}
	a.items[ev.tx.item] = true
	return true
}

// isAside reports whether the operation must pass over an item.
func isAside(tx *Tx, kind string, id uint64) bool { return tx.aside.has(item{tx.op.Code(), kind, id}) }

// beginItem reports whether the operation may work on an item. A failure is then that item's.
func beginItem(tx *Tx, kind string, id uint64) bool {
	if tx.err != nil || isAside(tx, kind, id) {
		return false
	}
	tx.item = item{tx.op.Code(), kind, id}
	return true
}

// workOf names an operation in status, with its item if it has one.
func workOf(op Op, it item) string {
	work := "the operation " + op.Code().String()
	if it != (item{}) {
		work += fmt.Sprintf(", at %s %d", it.kind, it.id)
	}
	return work
}

// catchEvaluation fails an evaluation that has panicked, and notes one that has met a broken
// invariant. Its changes were only in tx. It must itself be the deferred function.
func catchEvaluation(tx *Tx, err *error) {
	if value := recover(); value != nil {
		*err = tx.defects.Panicked(workOf(tx.op, tx.item), value)
	} else if *err != nil && (honeyant.KindOf(*err) == honeyant.Internal || honeyant.KindOf(tx.err) == honeyant.Corrupt) {
		tx.defects.Note(workOf(tx.op, tx.item), *err)
	}
}

// catchCall fails a call that has panicked before or after its evaluation. The leader's tables may
// be half changed, so the epoch ends. The other callers send their calls again in the next one. It
// must itself be the deferred function.
func catchCall(t *leadership, p *pending) {
	value := recover()
	if value == nil {
		return
	}
	err := t.defects.Panicked(workOf(p.call.Op, item{}), value)
	t.fail(err)
	select {
	case p.done <- outcome{err: err}:
	default: // it has its answer
	}
}
