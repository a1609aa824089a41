package vfs

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/placement"
)

// placer stores chunks on as many stores as their policy wants. It is safe for concurrent use.
type placer struct {
	o        *Options
	policies *policies
	pool     *buffers.Pool // learns how fast the stores are
	lanes    *lanes

	chunksInFlight atomic.Int64
	lastShort      atomic.Int64 // when a chunk last got too few copies, in Unix nanoseconds
}

// laneOf returns the lane of a file's current policy.
func (pl *placer) laneOf(ctx context.Context, in *inode) (*lane, error) {
	policy, err := pl.policies.policyOf(ctx, in)
	if err != nil {
		return nil, err
	}
	return pl.lanes.of(policy), nil
}

// store is storeIn for bytes without a writeback.
func (pl *placer) store(ctx context.Context, in *inode, id honeyant.ChunkID, data []byte) (honeyant.ChunkRef, error) {
	l, err := pl.laneOf(ctx, in)
	if err != nil {
		return honeyant.ChunkRef{}, err
	}
	l.join()
	defer l.leave()
	return pl.storeIn(ctx, l, id, data)
}

// storeIn writes one chunk to as many stores as the policy wants. While fewer than the minimum
// accept it, it retries until ctx ends.
//
// Stores may refuse a chunk although the map lists them as usable. So after Options.SpaceWait one
// copy is enough, unless min_copies was set explicitly (rule 32). NoSpace is retried only for that
// long.
func (pl *placer) storeIn(ctx context.Context, l *lane, id honeyant.ChunkID, data []byte) (honeyant.ChunkRef, error) {
	pl.chunksInFlight.Add(1)
	defer pl.chunksInFlight.Add(-1)
	began := time.Now()
	for backoff := wait.Backoff(50 * time.Millisecond); ; {
		var ref honeyant.ChunkRef
		err := l.attempt(ctx, func() (err error) {
			late := time.Since(began) >= pl.o.SpaceWait
			sent := l.line.Begin()
			ref, err = pl.storeOnce(ctx, l.policy, id, data, late)
			l.line.End(sent, int64(len(data)), err == nil)
			return err
		})
		switch {
		case err == nil:
			pl.pool.Carried(len(data), began)
			return ref, nil
		case hopeless(err), honeyant.KindOf(err) == honeyant.NoSpace && time.Since(began) >= pl.o.SpaceWait:
			return ref, err
		}
		if backoff.Wait(ctx) != nil {
			return ref, honeyant.E("volume.Flush", honeyant.Unavailable, "chunk "+id.String(), err)
		}
	}
}

func (pl *placer) storeOnce(ctx context.Context, policy honeyant.Policy, id honeyant.ChunkID, data []byte, few bool) (honeyant.ChunkRef, error) {
	m := pl.o.Map()
	if m == nil {
		return honeyant.ChunkRef{}, honeyant.E("volume.Flush", honeyant.Unavailable, "cluster map", nil)
	}
	keep := policy.On(m)
	o := placement.Options{Local: pl.o.Node, Size: int64(len(data))}
	if pl.o.Links != nil {
		o.Links = pl.o.Links()
	}
	targets, err := placement.Choose(m, policy, keep.Copies, o)
	targets = pl.avoidSilent(m, policy, targets, o)
	// Use draining stores rather than lose an accepted write.
	if len(targets) < policy.Floor(len(keep.Holders)) {
		o.Draining = true
		targets, err = placement.Choose(m, policy, max(1, keep.Copies), o)
	}
	// The write was accepted when all copies fit. Keep it with as many as fit now.
	least := max(policy.Floor(len(keep.Holders)), min(keep.Least, len(targets)))
	if few {
		least = policy.Floor(len(keep.Holders))
	}
	if len(targets) < least && fitsOnceUp(m, policy, least, o) {
		return honeyant.ChunkRef{}, honeyant.E("volume.Flush", honeyant.Unavailable, "chunk "+id.String(), errStoresDown)
	}
	if len(targets) < least {
		if err == nil {
			err = fmt.Errorf("only %d stores have space, and the policy requires at least %d copies", len(targets), least)
		}
		if honeyant.KindOf(err) == honeyant.Other {
			err = honeyant.E("volume.Flush", honeyant.NoSpace, "chunk "+id.String(), err)
		}
		return honeyant.ChunkRef{}, err
	}
	used := slices.Clone(targets)
	var mu sync.Mutex // guards used: next may be called by several streams
	next := func(bad []honeyant.StoreID) (honeyant.StoreID, bool) {
		mu.Lock()
		defer mu.Unlock()
		o, m := o, pl.o.Map()
		o.Exclude = append(slices.Clone(used), bad...)
		for _, id := range used { // a second store on the same node is not a second copy
			if has, ok := m.Store(id); ok && !slices.Contains(bad, id) {
				o.Exclude = append(o.Exclude, storesOf(m, has.Node)...)
			}
		}
		o.Beside = slices.DeleteFunc(slices.Clone(used), func(id honeyant.StoreID) bool { return slices.Contains(bad, id) })
		more, _ := placement.Choose(m, policy, 1, o)
		if len(more) == 0 {
			return 0, false
		}
		used = append(used, more[0])
		return more[0], true
	}
	began := time.Now()
	ref, err := pl.o.Chunks.Write(ctx, id, data, targets, next)
	if err == nil && len(ref.Replicas) < least {
		err = honeyant.E("volume.Flush", honeyant.Unavailable, "chunk "+id.String(),
			fmt.Errorf("only %d stores took it, and the policy requires at least %d copies", len(ref.Replicas), least))
		pl.discard(ctx, ref)
	}
	if err == nil && len(ref.Replicas) < len(targets) {
		err = pl.acceptShort(ctx, ref, began)
	}
	return ref, err
}

// fitsOnceUp reports whether a chunk would find enough stores if all machines were up.
func fitsOnceUp(m *honeyant.Map, policy honeyant.Policy, copies int, o placement.Options) bool {
	targets, _ := placement.Choose(allUp(m), policy, copies, o)
	return len(targets) >= copies
}

// silentFor is how long the map may take to show that a silent node is down.
const silentFor = 10 * time.Second

// watchful is an optional method of session.Meta.
type watchful interface {
	SilentNodes(within time.Duration) []honeyant.NodeID
}

// avoidSilent replaces the targets on nodes that the session found silent, if that costs no copy
// and no zone. A write that has waited for a dead leader must not wait for its store too (promise
// 4).
func (pl *placer) avoidSilent(m *honeyant.Map, policy honeyant.Policy, targets []honeyant.StoreID, o placement.Options) []honeyant.StoreID {
	if pl.policies.link == nil {
		return targets
	}
	if s, ok := pl.policies.link.Current().Meta.(watchful); ok {
		for _, node := range s.SilentNodes(silentFor) {
			o.Exclude = append(o.Exclude, storesOf(m, node)...)
		}
	}
	if !slices.ContainsFunc(targets, func(id honeyant.StoreID) bool { return slices.Contains(o.Exclude, id) }) {
		return targets
	}
	others, _ := placement.Choose(m, policy, len(targets), o)
	if len(others) < len(targets) || zonesOf(m, others) < zonesOf(m, targets) {
		return targets
	}
	return others
}

// zonesOf counts the zones of some stores.
func zonesOf(m *honeyant.Map, stores []honeyant.StoreID) int {
	var seen []honeyant.Node
	for _, id := range stores {
		s, _ := m.Store(id)
		if n, _ := m.Node(s.Node); !slices.ContainsFunc(seen, n.SameZone) {
			seen = append(seen, n)
		}
	}
	return len(seen)
}

// releaser is an optional method of Chunks that deletes one replica.
type releaser interface {
	Delete(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error
}

// releaseWait bounds the removal of replicas that no commit will list.
const releaseWait = 2 * time.Second

// discard deletes the replicas of a write that too few stores accepted. The metadata never lists
// them, so in a full cluster they would pile up until an inventory finds them. Replicas that cannot
// be deleted are left to the inventory.
func (pl *placer) discard(ctx context.Context, ref honeyant.ChunkRef) {
	chunks, ok := pl.o.Chunks.(releaser)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWait)
	defer cancel()
	for _, r := range ref.Replicas {
		if err := chunks.Delete(ctx, r.Store, ref.ID, r.Generation); err != nil {
			pl.o.Log.Debug("replica not released", "chunk", ref.ID, "store", r.Store, "error", err)
		}
	}
}

// storesOf lists the stores of a node.
func storesOf(m *honeyant.Map, node honeyant.NodeID) (all []honeyant.StoreID) {
	for _, s := range m.Stores {
		if s.Node == node {
			all = append(all, s.ID)
		}
	}
	return all
}

// A chunk is short if a store that the map lists as up did not accept it. If only the link to that
// store is broken, the leader sees no fault, and status still claims that the colony tolerates the
// failure of a machine.

// staleAck is how long a write may take before its acknowledgements must be checked again.
const staleAck = 100 * time.Millisecond

// acceptShort checks that a short chunk is readable, while the writer still has the bytes. The
// stores that accepted it may have died during the wait for the others.
func (pl *placer) acceptShort(ctx context.Context, ref honeyant.ChunkRef, began time.Time) error {
	if time.Since(began) > staleAck {
		if err := pl.probe(ctx, ref); err != nil {
			return honeyant.E("volume.Flush", honeyant.Unavailable, "chunk "+ref.ID.String(), err)
		}
	}
	pl.lastShort.Store(time.Now().UnixNano())
	return nil
}

// verifier is an optional method of Chunks. Unlike a read, it is never answered from a cache.
type verifier interface {
	Verify(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error)
}

// probeWait bounds the wait for one store.
const probeWait = 3 * time.Second

// probe returns nil if any store confirms its replica.
func (pl *placer) probe(ctx context.Context, ref honeyant.ChunkRef) (err error) {
	chunks, ok := pl.o.Chunks.(verifier)
	if !ok {
		return nil
	}
	for _, r := range ref.Replicas {
		one, cancel := context.WithTimeout(ctx, probeWait)
		_, err = chunks.Verify(one, r.Store, ref.ID, r.Generation)
		if cancel(); err == nil {
			break
		}
	}
	return err
}
