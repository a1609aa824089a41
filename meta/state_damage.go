package meta

// Healing replaces a damaged copy, and nothing else would remember which disk it was on. So the
// batch that marks a copy as damaged also counts it for its store. The count never falls.

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
)

func damageCounter(id honeyant.StoreID) string { return "damaged." + id.String() }

// countDamage counts a damaged copy, unless its store is a bucket or was removed.
func countDamage(t *Tx, id honeyant.StoreID) {
	if t.Level < feature.DamageCounts {
		return
	}
	if s, known := t.storeOf(id); known && !s.IsBucket() {
		t.next(damageCounter(id))
	}
}

// DamagedCopies returns how many copies were found damaged in a store, from level 6 on.
func DamagedCopies(db kv.Reader, id honeyant.StoreID) (uint64, error) {
	tx := newTx(db, Env{})
	n := tx.count(damageCounter(id))
	return n, tx.err
}
