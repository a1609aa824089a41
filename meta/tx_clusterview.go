package meta

import (
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// each decodes every record of a table that is not per volume, and passes it to fn.
func each[T any](tx *Tx, table byte, fields func(*T) func(*wire.Codec), fn func(*T)) {
	prefix := []byte{table}
	tx.scan(prefix, kv.PrefixEnd(prefix), func(k, v []byte) bool {
		rec := new(T)
		if err := wire.Unmarshal(v, fields(rec)); err != nil {
			tx.fail(honeyant.E("meta.each", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		fn(rec)
		return true
	})
}

func (t *Tx) eachNode(fn func(*nodeRecord)) {
	each(t, record.TabNode, func(r *nodeRecord) func(*wire.Codec) { return r.fields }, fn)
}

func (t *Tx) eachStore(fn func(*storeRecord)) {
	each(t, record.TabStore, func(r *storeRecord) func(*wire.Codec) { return r.fields }, fn)
}

func (t *Tx) eachToken(fn func(*Token)) {
	each(t, record.TabToken, func(r *Token) func(*wire.Codec) { return r.record }, fn)
}

func (t *Tx) node(id honeyant.NodeID) (rec nodeRecord, ok bool) {
	ok = t.load(record.NodeKey(id), rec.fields)
	return rec, ok
}

func (t *Tx) volumes() (ids []honeyant.VolumeID) {
	prefix := []byte{record.TabVolume}
	t.scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		if len(k) == 5 {
			ids = append(ids, honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])))
		}
		return true
	})
	return ids
}

// each calls fn for the chunk IDs in table that follow after, until fn returns false.
func (x chunkTable) each(table byte, after honeyant.ChunkID, fn func(honeyant.ChunkID) bool) {
	lower := record.ChunkKey(table, x.v, after)
	if !after.IsZero() {
		lower = append(lower, 0)
	}
	x.tx.scan(lower, kv.PrefixEnd(record.VolumeKey(table, x.v, 0)), func(k, _ []byte) bool {
		return fn(honeyant.ChunkID(k[5:]))
	})
}

// up reports whether a store is reachable.
func (t *Tx) up(s honeyant.StoreID) bool { return t.StoreUp == nil || t.StoreUp(s) }

// homes counts the nodes that could take a copy under p, leaving out the stores in which a
// bad replica stands in the way.
func (t *Tx) homes(p honeyant.Policy, replicas []record.ReplicaInfo) int {
	return len(p.Holders(slices.DeleteFunc(t.allStores(), func(s honeyant.Store) bool {
		return !s.Takes() || slices.ContainsFunc(replicas, func(r record.ReplicaInfo) bool { return r.Store == s.ID && r.Bad })
	})))
}

// holders counts the nodes that can hold a copy under p. It uses only replicated state, so every
// leader gets the same number.
func (t *Tx) holders(p honeyant.Policy) int { return len(p.Holders(t.allStores())) }

// allStores lists all stores, including removed ones. It ignores this operation's changes: no
// operation both changes stores and counts copies.
func (t *Tx) allStores() (all []honeyant.Store) {
	far, lower := t.far().stores(), []byte{record.TabStore}
	t.fail(t.base.Scan(lower, kv.PrefixEnd(lower), func(k, v []byte) bool {
		var r storeRecord
		if err := wire.Unmarshal(v, r.fields); err != nil {
			t.fail(honeyant.E("meta.allStores", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		r.Store.Far = far(r.Store.ID)
		all = append(all, r.Store)
		return true
	}))
	return all
}

// wants returns how many copies a chunk should have, given that it has have. It counts the eligible
// nodes only if have is less than the policy asks for.
func (t *Tx) wants(p honeyant.Policy, have int) int {
	if have >= p.Asked() {
		return p.Asked()
	}
	copies, _ := p.Effective(t.holders(p))
	return copies
}

func (x chunkTable) info(id honeyant.ChunkID, r *record.Chunk) ChunkInfo {
	return infoOf(id, r, x.tx.policies(x.v).resolve(r.Policies()))
}

func infoOf(id honeyant.ChunkID, r *record.Chunk, policies []demand) ChunkInfo {
	return ChunkInfo{ID: id, Sum: r.Sum, Count: r.Count, PolicyAt: policies[0].at, Policy: policies[0].Policy, Also: others(policies),
		Replicas: slices.Clone(r.Replicas), Tiering: r.Tiering}
}

// Intent records that a replica is being created (rule 12).
type Intent struct {
	Chunk  honeyant.ChunkID
	Store  honeyant.StoreID
	Intent uint64
}

// Fields encodes or decodes.
func (i *Intent) Fields(c *wire.Codec) {
	wire.Chunk(c, &i.Chunk)
	wire.Uint(c, &i.Store)
	wire.Uint(c, &i.Intent)
}

// intents lists the intents of one chunk.
func (x chunkTable) intents(id honeyant.ChunkID) (list []Intent) {
	prefix := record.ChunkKey(record.TabIntent, x.v, id)
	x.tx.scanIntents(prefix, kv.PrefixEnd(prefix), func(i Intent) bool {
		list = append(list, i)
		return true
	})
	return list
}

func (t *Tx) scanIntents(lower, upper []byte, fn func(Intent) bool) {
	t.scan(lower, upper, func(k, v []byte) bool {
		var r intentRecord
		if err := wire.Unmarshal(v, r.fields); err != nil || len(k) != 25 {
			t.fail(honeyant.E("meta.scanIntents", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		return fn(Intent{Chunk: honeyant.ChunkID(k[5:21]), Store: honeyant.StoreID(binary.BigEndian.Uint32(k[21:])), Intent: r.Intent})
	})
}
