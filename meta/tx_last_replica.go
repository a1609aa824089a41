package meta

import (
	"maps"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// A removal tells of each store that is not removed yet whether it is to go now.
type removal map[honeyant.StoreID]bool

// removalOf returns what a RemoveNode or an UpdateStore removes.
func removalOf(tx *Tx, op Op) removal {
	r := removal{}
	tx.eachStore(func(s *storeRecord) {
		if s.Store.State == honeyant.StoreRemoved {
			return
		}
		switch op := op.(type) {
		case *RemoveNode:
			r[s.Store.ID] = s.Store.Node == op.ID
		case *UpdateStore:
			r[s.Store.ID] = s.Store.ID == op.ID
		}
	})
	return r
}

// loses reports whether a chunk is alive, and would have no sound replica.
func (r removal) loses(tx *Tx, key, raw []byte) bool {
	var c record.Chunk
	if err := wire.Unmarshal(raw, c.Fields); err != nil {
		tx.fail(honeyant.E("meta.lastReplica", honeyant.Corrupt, record.KeyString(key), err))
		return false
	}
	here, elsewhere := false, false
	for _, i := range c.Replicas {
		goes, exists := r[i.Store]
		here, elsewhere = here || goes, elsewhere || exists && !goes && sound(i)
	}
	return c.Count > 0 && here && !elsewhere
}

// scan looks at all chunks for one that the removal loses, while more returns true.
func (r removal) scan(tx *Tx, more func() bool) (id honeyant.ChunkID, found bool) {
	tx.scan([]byte{record.TabChunk}, []byte{record.TabChunk + 1}, func(k, raw []byte) bool {
		if found = r.loses(tx, k, raw); found {
			id = honeyant.ChunkID(k[5:])
		}
		return !found && tx.err == nil && more()
	})
	return id, found
}

// lastReplica finds a live chunk that would have no sound replica after op. With a survey that
// still holds it reads only the chunks that have changed since. Else it reads all, which stalls the
// leader for about a microsecond each.
func lastReplica(tx *Tx, op Op) (id honeyant.ChunkID, found bool) {
	r, s := removalOf(tx, op), tx.survey
	if s == nil || s.changed == nil || !maps.Equal(r, s.removal) {
		return r.scan(tx, func() bool { return true })
	}
	if s.found {
		return s.lost, true
	}
	for k := range s.changed {
		if raw, ok := tx.get([]byte(k)); ok && r.loses(tx, []byte(k), raw) {
			return honeyant.ChunkID([]byte(k[5:])), true
		}
	}
	return id, false
}
