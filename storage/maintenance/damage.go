package maintenance

// A store that has damaged copies stays under suspicion, although healing has replaced them. Time
// does not clear it. Only a scrub does that began after the last damage, read all of the store's
// copies, and found no more.

import (
	"context"
	"maps"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

// Damage counts the copies that were found damaged in a store.
type Damage struct {
	Total  uint64
	Recent uint64 // since a scrub last cleared the store
}

// DamageByStore returns the damage of the stores in m that ever had any. d and db must be the same
// state.
func DamageByStore(ctx context.Context, d meta.Doer, db kv.Reader, m *honeyant.Map) (map[honeyant.StoreID]Damage, error) {
	counts, err := damageCounts(db, m)
	if err != nil || len(counts) == 0 {
		return nil, err
	}
	stored, err := meta.Do(ctx, d, &meta.GetSetting{Name: scrubSetting})
	if err != nil {
		return nil, err
	}
	cleared, all := parseCursor(stored.Value).Cleared, map[honeyant.StoreID]Damage{}
	for id, n := range counts {
		all[id] = Damage{Total: n, Recent: n - min(n, cleared[id])}
	}
	return all, nil
}

// damageCounts reads the counts that are not zero. db and m may be nil.
func damageCounts(db kv.Reader, m *honeyant.Map) (map[honeyant.StoreID]uint64, error) {
	if db == nil || m == nil {
		return nil, nil
	}
	counts := map[honeyant.StoreID]uint64{}
	for _, s := range m.Stores {
		if s.State == honeyant.StoreRemoved {
			continue
		}
		n, err := meta.DamagedCopies(db, s.ID)
		if err != nil {
			return nil, err
		}
		if n > 0 {
			counts[s.ID] = n
		}
	}
	return counts, nil
}

// newRound returns the cursor of a round that begins now.
func (w *scrubber) newRound(last scrubCursor) (scrubCursor, error) {
	counts, err := damageCounts(w.s.o.State, w.s.o.Map())
	return scrubCursor{Began: time.Now(), Before: counts, Cleared: last.Cleared}, err
}

// endRound clears the stores that the round has read in full without finding damage.
func (w *scrubber) endRound(m *honeyant.Map, cur *scrubCursor) error {
	counts, err := damageCounts(w.s.o.State, m)
	if err != nil {
		return err
	}
	cleared := map[honeyant.StoreID]uint64{}
	for id, n := range counts {
		cleared[id] = cur.Cleared[id]
		if cur.Before[id] == n {
			cleared[id] = n
		}
	}
	maps.DeleteFunc(cleared, func(_ honeyant.StoreID, n uint64) bool { return n == 0 })
	cur.Ended, cur.After, cur.Before, cur.Cleared = time.Now(), honeyant.ChunkID{}, nil, cleared
	return nil
}
