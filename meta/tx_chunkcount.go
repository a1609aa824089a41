package meta

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/feature"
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

// nodeCount returns the number of nodes that are not removed, at least 1.
func (t *Tx) nodeCount() int { return int(max(1, t.count(record.CounterNodes))) }

// usage changes a volume's usage counters, which finish writes at the end of the operation. A
// Shadow does not track them.
func (t *Tx) usage(v honeyant.VolumeID, change func(*StatFSReply)) {
	if t.Shadow {
		return
	}
	change(&t.usageOf(v).record.StatFS)
}

// counts is like usage for the counters in CountsReply, except Chunks, which usage maintains.
func (t *Tx) counts(v honeyant.VolumeID, change func(*CountsReply)) {
	if t.Shadow {
		return
	}
	change(&t.usageOf(v).record.Counts)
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
		if t.load(k, r.Fields) && r.Count == 0 && !t.isDead(a.volume, a.id) {
			t.killChunk(a.volume, a.id, &r)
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

// policyAt returns the policy set on directory ino. If ino no longer has one, it follows PolicyAt
// upwards. For 0, or if it finds none, it returns the volume's default; see farOfDeleted.
func (t *Tx) policyAt(v honeyant.VolumeID, ino honeyant.Ino) honeyant.Policy {
	if ino == record.AnyPolicy {
		return t.mostCopies(v)
	}
	var p honeyant.Policy
	for range 64 {
		if ino == 0 {
			break
		}
		if t.load(record.InoKey(record.TabPolicy, v, ino), policyFields(&p)) {
			return p
		}
		var i Inode
		if !t.peek(record.InoKey(record.TabInode, v, ino), i.Fields) || i.PolicyAt == ino {
			break
		}
		ino = i.PolicyAt
	}
	var vol volumeRecord
	t.load(record.VolumeKey(record.TabVolume, v, 0), vol.fields)
	if ino != 0 {
		vol.Policy.Far = farOfDeleted(t, v, vol.Policy.Far)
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
func (t *Tx) spread(replicas []ReplicaInfo, fit func(ReplicaInfo) bool) int {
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
func sound(r ReplicaInfo) bool { return !r.Bad && !r.Dropping }

// addChunk records a stored chunk with a reference count of 0; refChunk then counts its extents.
// policyAt is the inode's PolicyAt. A chunk with fewer copies than its policy wants is marked short
// (rule 32).
//
// A known chunk is left unchanged, but gives Corrupt if its checksum differs and Stale if it is
// dead. addChunk returns Conflict if fewer nodes hold the chunk than the policy's Floor. A
// journal's commit is already acknowledged, so it is exempt from that: it gets Stale only if no
// node holds the chunk.
func (t *Tx) addChunk(v honeyant.VolumeID, ref honeyant.ChunkRef, policyAt honeyant.Ino) error {
	const op = "meta.addChunk"
	k := record.ChunkKey(record.TabChunk, v, ref.ID)
	var old record.Chunk
	if t.load(k, old.Fields) {
		if old.Sum != ref.Sum {
			return honeyant.E(op, honeyant.Corrupt, ref.ID.String(), fmt.Errorf("known with sum %v, now %v", old.Sum, ref.Sum))
		}
		if old.Count == 0 && t.isDead(v, ref.ID) {
			return deadChunk(op, ref.ID)
		}
		return nil
	}
	if t.err != nil {
		return t.err
	}
	if ref.ID.IsZero() || ref.Sum.Length == 0 || ref.Sum.Length > honeyant.ChunkSize {
		return honeyant.E(op, honeyant.Invalid, ref.ID.String(), fmt.Errorf("length %d", ref.Sum.Length))
	}
	// An unknown chunk of a dead session, or below the low-water mark, may already be reclaimed
	// (rule 10). One of another incarnation does not belong to this state (rule 6).
	if t.Session != 0 && (ref.ID.Session() != t.Session || ref.ID.Incarnation() != t.Incarnation || ref.ID.Counter() < t.LowWater) {
		return honeyant.E(op, honeyant.Stale, ref.ID.String(), fmt.Errorf("not a chunk that session %d may still commit", t.Session))
	}
	rec := record.Chunk{Sum: ref.Sum, PolicyAt: policyAt, Unused: int64(ref.Sum.Length)}
	for _, r := range ref.Replicas {
		_, ok := t.storeOf(r.Store)
		if ok && !slices.ContainsFunc(rec.Replicas, func(o ReplicaInfo) bool { return o.Store == r.Store }) {
			rec.Replicas = append(rec.Replicas, ReplicaInfo{Replica: r})
		}
	}
	if t.Shadow {
		t.store(k, rec.Fields)
		return t.err
	}
	if indexed(t) {
		rec.Use = record.UsePlain
	}
	policy := t.policyAt(v, policyAt)
	have := t.spread(rec.Replicas, sound)
	switch {
	case t.Journal && have == 0:
		return honeyant.E(op, honeyant.Stale, ref.ID.String(), fmt.Errorf("on no node any more"))
	case !t.Journal && have < max(1, int(policy.MinCopies)):
		if least := policy.Floor(t.holders(policy)); have < least {
			return honeyant.E(op, honeyant.Conflict, ref.ID.String(), fmt.Errorf("on %d nodes, needs %d", have, least))
		}
	}
	t.store(k, rec.Fields)
	noteUse(t, v, ref.ID, &record.Chunk{}, &rec)
	t.added = append(t.added, volumeChunk{v, ref.ID})
	t.usage(v, func(u *StatFSReply) { u.Chunks++; u.ChunkBytes += uint64(ref.Sum.Length) })
	if have < t.wants(policy, have) {
		t.setShort(v, ref.ID, true)
	}
	return t.err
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

// refChunk changes a chunk's reference count. At 0 the chunk is dead for good, and new references
// fail with Stale. A Shadow does not hold all extents and may count too few. So there, only
// addChunk rejects a chunk that looks dead, and refChunk accepts it.
func (t *Tx) refChunk(v honeyant.VolumeID, id honeyant.ChunkID, change chunkUse) error {
	if change == (chunkUse{}) {
		return nil
	}
	const op = "meta.refChunk"
	k := record.ChunkKey(record.TabChunk, v, id)
	var r record.Chunk
	if !t.load(k, r.Fields) {
		return honeyant.E(op, honeyant.Stale, id.String(), t.err)
	}
	if !t.Shadow && r.Count == 0 && t.isDead(v, id) {
		return deadChunk(op, id)
	}
	n := int64(r.Count) + change.extents
	if t.Shadow {
		n = max(n, 0)
	}
	if n < 0 {
		return honeyant.E(op, honeyant.Internal, id.String(), fmt.Errorf("count %d%+d", r.Count, change.extents))
	}
	old := r
	var policies []honeyant.Ino // nil: they cannot change
	if !t.Shadow && (r.Tags != "" || change.tags != "") {
		policies = r.Policies()
		change.retag(&r)
	}
	r.Count = uint64(n)
	r.Unused -= change.bytes
	switch t.op.(type) {
	case *Repack, *ReplayLog:
		r.Rewritten = r.Rewritten || change.bytes < 0 && t.Level >= feature.Rewrites
	}
	if r.Use == record.UseShared || r.Use == record.UsePlain && (change.shared || r.Unused < 0) {
		r.Use, r.Measured = record.UseChanged, old.Space()
		r.Measured.Dead = 0 // a new chunk has no extents yet
	}
	noteUse(t, v, id, &old, &r)
	if n == 0 {
		t.killChunk(v, id, &r)
		return t.err
	}
	t.store(k, r.Fields)
	if policies != nil {
		t.judgeUsers(v, id, &r, policies)
	}
	return t.err
}

// killChunk moves a chunk to the dead list.
func (t *Tx) killChunk(v honeyant.VolumeID, id honeyant.ChunkID, r *record.Chunk) {
	r.Count = 0
	t.store(record.ChunkKey(record.TabChunk, v, id), r.Fields)
	t.put(record.ChunkKey(record.TabDead, v, id), nil)
	t.setShort(v, id, false)
	t.usage(v, func(u *StatFSReply) { u.Chunks--; u.ChunkBytes -= uint64(r.Sum.Length) })
	t.counts(v, func(c *CountsReply) { c.Dead++ })
}

func (t *Tx) isDead(v honeyant.VolumeID, id honeyant.ChunkID) bool {
	_, dead := t.get(record.ChunkKey(record.TabDead, v, id))
	return dead
}

// setShort sets or clears the mark of a chunk that has fewer copies than its policy wants.
func (t *Tx) setShort(v honeyant.VolumeID, id honeyant.ChunkID, short bool) {
	k := record.ChunkKey(record.TabShort, v, id)
	_, was := t.get(k)
	switch {
	case short && !was:
		t.put(k, nil)
		t.counts(v, func(c *CountsReply) { c.Short++ })
	case !short && was:
		t.del(k)
		t.counts(v, func(c *CountsReply) { c.Short-- })
	}
}

// judgeShort recomputes a chunk's short mark from its replicas and its policies.
func (t *Tx) judgeShort(v honeyant.VolumeID, id honeyant.ChunkID, r *record.Chunk) {
	far := t.far().stores()
	lacks := func(d demand) bool {
		p := r.Apply(d.Policy)
		have := t.spread(r.Replicas, func(i ReplicaInfo) bool {
			s, _ := t.storeOf(i.Store)
			s.Far = far(i.Store)
			return sound(i) && (!s.Far || p.Allows(&s)) // a far copy comes on top of the policy's
		})
		return have < t.wants(p, have)
	}
	t.setShort(v, id, len(r.Replicas) > 0 && slices.ContainsFunc(t.policiesAt(v, r.Policies()), lacks))
}

// chunkWants is wants for the strictest of a chunk's policies.
func (t *Tx) chunkWants(v honeyant.VolumeID, r *record.Chunk, have int) (most int) {
	for _, d := range t.policiesAt(v, r.Policies()) {
		most = max(most, t.wants(r.Apply(d.Policy), have))
	}
	return most
}

// chunkRef returns a chunk with the replicas to read it from, or false if it is unknown. It lists
// the sound replicas. If there are none, it lists those being dropped, and as a last resort the bad
// ones, which the reader's checksums will judge. It never lists replicas in removed stores.
func (t *Tx) chunkRef(v honeyant.VolumeID, id honeyant.ChunkID) (honeyant.ChunkRef, bool) {
	var r record.Chunk
	if !t.load(record.ChunkKey(record.TabChunk, v, id), r.Fields) {
		return honeyant.ChunkRef{}, false
	}
	ref := honeyant.ChunkRef{ID: id, Sum: r.Sum}
	for _, fit := range []func(ReplicaInfo) bool{sound, func(r ReplicaInfo) bool { return !r.Bad }, func(ReplicaInfo) bool { return true }} {
		for _, i := range r.Replicas {
			if _, ok := t.storeOf(i.Store); ok && fit(i) {
				ref.Replicas = append(ref.Replicas, i.Replica)
			}
		}
		if len(ref.Replicas) > 0 {
			break
		}
	}
	return ref, true
}

// setSparse updates a chunk's sparse mark.
func (t *Tx) setSparse(v honeyant.VolumeID, id honeyant.ChunkID, was, is bool) {
	switch k := record.ChunkKey(record.TabSparse, v, id); {
	case is && !was:
		t.put(k, nil)
	case was && !is:
		t.del(k)
	}
}
