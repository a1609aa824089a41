package maintenance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/placement"
)

// need is the verdict on a kind, as far as the backlog and the State need it. It is never changed.
type need struct {
	work    bool // something can be tried now
	rank    int
	counts  tally              // of one chunk of one byte
	copies  int64              // on machines
	stuck   string             // why nothing can be tried though a copy is missing
	waits   []honeyant.StoreID // draining stores that are not up, and hold copies that may go
	buckets []bucketShare
}

// bucketShare is what a kind is to one bucket.
type bucketShare struct {
	store        honeyant.StoreID
	stored, only bool // else pending
}

func needOf(m *honeyant.Map, k *kind) *need {
	c := &k.like
	if c.Count == 0 {
		return &need{}
	}
	v := judge(m, c)
	n := &need{work: v.actionable(), rank: rankMove, counts: v.tally(1)}
	if len(v.safe) < v.wanted {
		n.rank = min(len(v.sources), rankMove-1)
	}
	if n.work && v.missing > 0 && len(v.bad) == 0 && v.unfinishedDrop() < 0 {
		o := placement.Options{Exclude: v.excluded(), Size: 1}
		if targets, _ := placement.Choose(m, v.policy, 1, o); len(targets) == 0 {
			n.work, n.stuck = false, honeyant.Plain(v.noRoom())
		}
	}
	if !n.work && v.missing == 0 {
		n.waits = slices.DeleteFunc(slices.Clone(v.leaving), m.StoreUp)
	}
	for _, r := range c.Replicas {
		if !storeGone(m, r.Store) && !m.IsBucket(r.Store) {
			n.copies++
		}
	}
	for _, id := range m.Buckets() {
		if slices.Contains(v.holders, id) {
			n.buckets = append(n.buckets, bucketShare{id, true, len(v.sources) == 1 && v.sources[0].Store == id})
		} else if v.upload == id || k.tier == tierOffload && c.Policy.Tier == id || v.missing > 0 && slices.Contains(v.policy.Pinned, id) {
			n.buckets = append(n.buckets, bucketShare{store: id})
		}
	}
	return n
}

// outlook is what the kinds add up to.
type outlook struct {
	State
	repairs, moves, rezoning float64 // the effort that is left
	tiering                  bool    // the tierer has work
}

// sum adds all kinds up. ok is false if nothing has changed since the last time.
func (ks *kinds) sum() (o outlook, ok bool) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if !ks.changed {
		return o, false
	}
	ks.changed = false
	m := ks.m
	o.Draining, o.Buckets = map[honeyant.NodeID]uint64{}, map[honeyant.StoreID]BucketState{}
	for _, s := range m.Stores {
		if s.State == honeyant.StoreDraining {
			o.Draining[s.Node] = 0
		}
	}
	for _, id := range m.Buckets() {
		o.Buckets[id] = BucketState{}
	}
	waiting, stuck := map[honeyant.StoreID]int64{}, ""
	for _, k := range ks.of {
		if k.like.Count > 0 {
			o.add(m, k)
		}
		for _, id := range k.need.waits {
			waiting[id] += k.count
		}
		stuck = max(stuck, k.need.stuck)
	}
	for id, n := range waiting {
		s, _ := m.Store(id)
		o.Stuck = max(o.Stuck, fmt.Sprintf("%d replicas on %s have their copies elsewhere, but %s is not up: they go when it is back, or with honeyant node remove %s", n, id, s.Node, s.Node))
	}
	o.Stuck = cmp.Or(stuck, ks.backlog.why(), o.Stuck)
	return o, true
}

// add counts a kind of live chunks.
func (o *outlook) add(m *honeyant.Map, k *kind) {
	n, t := k.need, &k.need.counts
	o.Total += uint64(k.count)
	o.Short += uint64(t.short * k.count)
	o.Lost += uint64(t.lost * k.count)
	o.few[min(t.safe, len(o.few)-1)] += uint64(t.known * k.count)
	o.Pending += uint64(t.pending * k.count)
	o.PendingBytes += t.bytes * k.bytes
	o.Rezoning += t.rezoning * k.bytes
	o.dataBytes += min(n.copies, 1) * k.bytes
	o.copyBytes += n.copies * k.bytes
	o.tiering = o.tiering || k.tier != tierNothing
	switch one := effort(k.count, k.bytes); {
	case !n.work:
	case n.rank < rankMove:
		o.repairs += float64(t.pending) * one
	default:
		o.moves += float64(t.pending) * one
		o.rezoning += float64(t.rezoning) * one
	}
	for _, id := range t.leaving {
		if s, ok := m.Store(id); ok {
			o.Draining[s.Node] += uint64(k.count)
		}
	}
	for _, share := range n.buckets {
		b := o.Buckets[share.store]
		if share.stored {
			b.Stored, b.OnlyCopies = b.Stored+k.bytes, b.OnlyCopies || share.only
		} else {
			b.Pending += k.bytes
		}
		o.Buckets[share.store] = b
	}
}
