package meta

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/record"
)

// next increments a counter and returns the new value.
func (t *Tx) next(counter string) uint64 {
	n := t.count(counter) + 1
	t.setCount(counter, n)
	return n
}

func (t *Tx) count(counter string) uint64 {
	v, ok := t.get(record.NameKey(record.TabCounter, counter))
	if !ok {
		return 0
	}
	if len(v) != 8 {
		t.fail(honeyant.E("meta.count", honeyant.Corrupt, counter, nil))
		return 0
	}
	return binary.BigEndian.Uint64(v)
}

func (t *Tx) setCount(counter string, n uint64) {
	t.put(record.NameKey(record.TabCounter, counter), binary.BigEndian.AppendUint64(nil, n))
}

// usage changes a volume's usage counters, which finish writes at the end of the operation. A
// Shadow does not track them.
func (t *Tx) usage(v honeyant.VolumeID, change func(*record.StatFS)) {
	if !t.Shadow {
		change(&t.usageOf(v).record.StatFS)
	}
}

// counts is like usage for the counters in CountsReply, except Chunks, which usage maintains.
func (t *Tx) counts(v honeyant.VolumeID, change func(*record.Counts)) {
	if !t.Shadow {
		change(&t.usageOf(v).record.Counts)
	}
}

// usageChange is a volume's usage as one operation sees and changes it.
type usageChange struct {
	volume       honeyant.VolumeID
	record, read record.Usage
}

func (t *Tx) usageOf(v honeyant.VolumeID) *usageChange {
	for _, u := range t.used {
		if u.volume == v {
			return u
		}
	}
	u := &t.ofOne // avoids an allocation: most operations touch one volume
	if len(t.used) > 0 {
		u = new(usageChange)
	}
	*u = usageChange{volume: v}
	t.load(record.VolumeKey(record.TabUsage, v, 0), u.record.Fields)
	u.read = u.record
	t.used = append(t.used, u)
	return u
}

// finish writes the deferred changes: quotas and usage. It also marks new chunks as dead if no
// extent refers to them.
func (t *Tx) finish() {
	if len(t.charges) > 0 && !t.Shadow {
		t.settleQuotas()
	}
	for _, a := range t.added {
		var r record.Chunk
		k := record.ChunkKey(record.TabChunk, a.volume, a.id)
		if t.load(k, r.Fields) && r.Count == 0 && !t.chunks(a.volume).isDead(a.id) {
			t.chunks(a.volume).kill(a.id, &r)
		}
	}
	for _, u := range t.used {
		if u.record != u.read {
			t.store(record.VolumeKey(record.TabUsage, u.volume, 0), u.record.Fields)
		}
	}
}

// volumeChunk names a chunk of a volume.
type volumeChunk struct {
	volume honeyant.VolumeID
	id     honeyant.ChunkID
}

// at returns the policy set on directory ino. If ino no longer has one, it follows PolicyAt
// upwards. For 0, or if it finds none, it returns the volume's default; see farOfDeleted.
func (x policyTable) at(ino honeyant.Ino) honeyant.Policy {
	if ino == record.AnyPolicy {
		return x.mostCopies()
	}
	var p honeyant.Policy
	for range 64 {
		if ino == 0 {
			break
		}
		if x.tx.load(record.InoKey(record.TabPolicy, x.v, ino), policyFields(&p)) {
			return p
		}
		var i record.Inode
		if !x.tx.peek(record.InoKey(record.TabInode, x.v, ino), i.Fields) || i.PolicyAt == ino {
			break
		}
		ino = i.PolicyAt
	}
	var vol volumeRecord
	x.tx.load(record.VolumeKey(record.TabVolume, x.v, 0), vol.fields)
	if ino != 0 {
		vol.Policy.Far = farOfDeleted(x.tx, x.v, vol.Policy.Far)
	}
	return vol.Policy
}

// storeOf returns a store, and reports whether it exists and is not removed.
func (t *Tx) storeOf(id honeyant.StoreID) (honeyant.Store, bool) {
	if t.Shadow {
		return honeyant.Store{ID: id}, true
	}
	for _, s := range t.stores {
		if s.ID == id {
			return s, s.State != honeyant.StoreRemoved
		}
	}
	var r storeRecord
	if !t.load(record.StoreKey(id), r.fields) {
		r.Store = honeyant.Store{ID: id, State: honeyant.StoreRemoved}
	}
	t.stores = append(t.stores, r.Store)
	return r.Store, r.Store.State != honeyant.StoreRemoved
}

// spread counts the distinct nodes that hold a replica for which fit is true. It ignores removed
// stores.
func (t *Tx) spread(replicas []record.ReplicaInfo, fit func(record.ReplicaInfo) bool) int {
	var nodes []honeyant.NodeID
	for _, r := range replicas {
		s, ok := t.storeOf(r.Store)
		if ok && fit(r) && !slices.Contains(nodes, s.Node) {
			nodes = append(nodes, s.Node)
		}
	}
	return len(nodes)
}

// sound reports whether a replica counts as a copy.
func sound(r record.ReplicaInfo) bool { return !r.Bad && !r.Dropping }

// chunkTable keeps the records of a volume's chunks, and their marks.
type chunkTable inVolume

func (t *Tx) chunks(v honeyant.VolumeID) chunkTable { return chunkTable{t, v} }

// add records a stored chunk with a reference count of 0; addRefs then counts its extents.
// policyAt is the inode's PolicyAt. A chunk with fewer copies than its policy wants is marked short
// (rule 32).
//
// A known chunk is left unchanged, but gives Corrupt if its checksum differs and Stale if it is
// dead. add returns Conflict if fewer nodes hold the chunk than the policy's Floor. A
// journal's commit is already acknowledged, so it is exempt from that: it gets Stale only if no
// node holds the chunk.
func (x chunkTable) add(ref honeyant.ChunkRef, policyAt honeyant.Ino) error {
	const op = "meta.addChunk"
	k := record.ChunkKey(record.TabChunk, x.v, ref.ID)
	var old record.Chunk
	if x.tx.load(k, old.Fields) {
		if old.Sum != ref.Sum {
			return honeyant.E(op, honeyant.Corrupt, ref.ID.String(), fmt.Errorf("known with sum %v, now %v", old.Sum, ref.Sum))
		}
		if old.Count == 0 && x.isDead(ref.ID) {
			return deadChunk(op, ref.ID)
		}
		return nil
	}
	if x.tx.err != nil {
		return x.tx.err
	}
	if ref.ID.IsZero() || ref.Sum.Length == 0 || ref.Sum.Length > honeyant.ChunkSize {
		return honeyant.E(op, honeyant.Invalid, ref.ID.String(), fmt.Errorf("length %d", ref.Sum.Length))
	}
	// An unknown chunk of a dead session, or below the low-water mark, may already be reclaimed
	// (rule 10). One of another incarnation does not belong to this state (rule 6).
	if x.tx.Session != 0 && !mayCommit(x.tx, ref.ID) {
		return honeyant.E(op, honeyant.Stale, ref.ID.String(), fmt.Errorf("not a chunk that session %d may still commit", x.tx.Session))
	}
	rec := record.Chunk{Sum: ref.Sum, PolicyAt: policyAt, Unused: int64(ref.Sum.Length)}
	for _, r := range ref.Replicas {
		_, ok := x.tx.storeOf(r.Store)
		if ok && !slices.ContainsFunc(rec.Replicas, func(o record.ReplicaInfo) bool { return o.Store == r.Store }) {
			rec.Replicas = append(rec.Replicas, record.ReplicaInfo{Replica: r})
		}
	}
	if x.tx.Shadow {
		x.tx.store(k, rec.Fields)
		return x.tx.err
	}
	if indexed(x.tx) {
		rec.Use = record.UsePlain
	}
	policy := x.tx.policies(x.v).at(policyAt)
	have := x.tx.spread(rec.Replicas, sound)
	switch {
	case x.tx.Journal && have == 0:
		return honeyant.E(op, honeyant.Stale, ref.ID.String(), fmt.Errorf("on no node any more"))
	case !x.tx.Journal && have < max(1, int(policy.MinCopies)):
		if least := policy.Floor(x.tx.holders(policy)); have < least {
			return honeyant.E(op, honeyant.Conflict, ref.ID.String(), fmt.Errorf("on %d nodes, needs %d", have, least))
		}
	}
	x.tx.store(k, rec.Fields)
	x.noteUse(ref.ID, &record.Chunk{}, &rec)
	x.tx.added = append(x.tx.added, volumeChunk{x.v, ref.ID})
	x.tx.usage(x.v, func(u *record.StatFS) { u.Chunks++; u.ChunkBytes += uint64(ref.Sum.Length) })
	if have < x.tx.wants(policy, have) {
		x.setShort(ref.ID, true)
	}
	return x.tx.err
}

// chunkUse is a change in the number of extents that refer to a chunk, and in their total length.
type chunkUse struct {
	extents, bytes int64
	tagged         int64       // how many of these extents have tags
	tags           record.Tags // their tags
	shared         bool        // new extents may overlap others, or belong to a snapshot
}

func deadChunk(op string, id honeyant.ChunkID) error {
	return honeyant.E(op, honeyant.Stale, id.String(), fmt.Errorf("the chunk is dead"))
}

// addRefs changes a chunk's reference count. At 0 the chunk is dead for good, and new references
// fail with Stale. A Shadow does not hold all extents and may count too few. So there, only
// add rejects a chunk that looks dead, and addRefs accepts it.
func (x chunkTable) addRefs(id honeyant.ChunkID, change chunkUse) error {
	if change == (chunkUse{}) {
		return nil
	}
	const op = "meta.refChunk"
	k := record.ChunkKey(record.TabChunk, x.v, id)
	var r record.Chunk
	if !x.tx.load(k, r.Fields) {
		return honeyant.E(op, honeyant.Stale, id.String(), x.tx.err)
	}
	if !x.tx.Shadow && r.Count == 0 && x.isDead(id) {
		return deadChunk(op, id)
	}
	n := int64(r.Count) + change.extents
	if x.tx.Shadow {
		n = max(n, 0)
	}
	if n < 0 {
		return honeyant.E(op, honeyant.Internal, id.String(), fmt.Errorf("count %d%+d", r.Count, change.extents))
	}
	old := r
	var policies []honeyant.Ino // nil: they cannot change
	if !x.tx.Shadow && (r.Tags != "" || change.tags != "") {
		policies = r.Policies()
		change.retag(&r)
	}
	r.Count = uint64(n)
	r.Unused -= change.bytes
	switch x.tx.op.(type) {
	case *Repack, *ReplayLog:
		r.Rewritten = r.Rewritten || change.bytes < 0 && x.tx.Level >= feature.Rewrites
	}
	if r.Use == record.UseShared || r.Use == record.UsePlain && (change.shared || r.Unused < 0) {
		r.Use, r.Measured = record.UseChanged, old.Space()
		r.Measured.Dead = 0 // a new chunk has no extents yet
	}
	x.noteUse(id, &old, &r)
	if n == 0 {
		x.kill(id, &r)
		return x.tx.err
	}
	x.tx.store(k, r.Fields)
	if policies != nil {
		x.judgeUsers(id, &r, policies)
	}
	return x.tx.err
}

// kill moves a chunk to the dead list.
func (x chunkTable) kill(id honeyant.ChunkID, r *record.Chunk) {
	r.Count = 0
	x.tx.store(record.ChunkKey(record.TabChunk, x.v, id), r.Fields)
	x.tx.put(record.ChunkKey(record.TabDead, x.v, id), nil)
	x.setShort(id, false)
	x.tx.usage(x.v, func(u *record.StatFS) { u.Chunks--; u.ChunkBytes -= uint64(r.Sum.Length) })
	x.tx.counts(x.v, func(c *record.Counts) { c.Dead++ })
}

func (x chunkTable) isDead(id honeyant.ChunkID) bool {
	return x.tx.has(record.ChunkKey(record.TabDead, x.v, id))
}

// setShort sets or clears the mark of a chunk that has fewer copies than its policy wants.
func (x chunkTable) setShort(id honeyant.ChunkID, short bool) {
	k := record.ChunkKey(record.TabShort, x.v, id)
	switch was := x.tx.has(k); {
	case short && !was:
		x.tx.put(k, nil)
		x.tx.counts(x.v, func(c *record.Counts) { c.Short++ })
	case !short && was:
		x.tx.del(k)
		x.tx.counts(x.v, func(c *record.Counts) { c.Short-- })
	}
}

// judgeShort recomputes a chunk's short mark from its replicas and its policies.
func (x chunkTable) judgeShort(id honeyant.ChunkID, r *record.Chunk) {
	far := x.tx.far().stores()
	lacks := func(d demand) bool {
		p := r.Apply(d.Policy)
		have := x.tx.spread(r.Replicas, func(i record.ReplicaInfo) bool {
			s, _ := x.tx.storeOf(i.Store)
			s.Far = far(i.Store)
			return sound(i) && (!s.Far || p.Allows(&s)) // a far copy comes on top of the policy's
		})
		return have < x.tx.wants(p, have)
	}
	x.setShort(id, len(r.Replicas) > 0 && slices.ContainsFunc(x.tx.policies(x.v).resolve(r.Policies()), lacks))
}

// wants is wants for the strictest of a chunk's policies.
func (x chunkTable) wants(r *record.Chunk, have int) (most int) {
	for _, d := range x.tx.policies(x.v).resolve(r.Policies()) {
		most = max(most, x.tx.wants(r.Apply(d.Policy), have))
	}
	return most
}

// ref returns a chunk with the replicas to read it from, or false if it is unknown. It lists
// the sound replicas. If there are none, it lists those being dropped, and as a last resort the bad
// ones, which the reader's checksums will judge. It never lists replicas in removed stores.
func (x chunkTable) ref(id honeyant.ChunkID) (honeyant.ChunkRef, bool) {
	var r record.Chunk
	if !x.tx.load(record.ChunkKey(record.TabChunk, x.v, id), r.Fields) {
		return honeyant.ChunkRef{}, false
	}
	ref := honeyant.ChunkRef{ID: id, Sum: r.Sum}
	for _, fit := range []func(record.ReplicaInfo) bool{sound, func(r record.ReplicaInfo) bool { return !r.Bad }, func(record.ReplicaInfo) bool { return true }} {
		for _, i := range r.Replicas {
			if _, ok := x.tx.storeOf(i.Store); ok && fit(i) {
				ref.Replicas = append(ref.Replicas, i.Replica)
			}
		}
		if len(ref.Replicas) > 0 {
			break
		}
	}
	return ref, true
}

// giveUp forgets where the copies of a chunk were, unless one is sound and its store is not
// removed. The chunk stays while extents use it, and reads of it fail.
func (x chunkTable) giveUp(id honeyant.ChunkID, r *record.Chunk) {
	if slices.ContainsFunc(r.Replicas, func(i record.ReplicaInfo) bool {
		_, there := x.tx.storeOf(i.Store)
		return there && sound(i)
	}) {
		return
	}
	r.Replicas = nil
	x.tx.store(record.ChunkKey(record.TabChunk, x.v, id), r.Fields)
	x.setShort(id, false)
}
