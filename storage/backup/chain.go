package backup

import (
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// A full backup of large metadata costs too much for every hour. So most backups are differential:
// they hold the changes since their base. A chain is a full backup and the differential ones on top
// of it, its links.
//
// This file decides which links a new backup builds on. It uses only links that each of the chain's
// stores holds, so that any one of them is enough for a restore. Otherwise the backup is a full
// one.

const (
	// A new link absorbs the last link if that is at most linkRatio times as large, and then the
	// one before, and so on. So the links shrink geometrically, and a change is written only a few
	// times.
	linkRatio = 4
	maxLinks  = 8 // bounds the memory of a reader

	fullEvery  = 30 * 24 * time.Hour
	checkEvery = 7 * 24 * time.Hour // all replicas of a chain are read back within it
	// Full backups that are made only to reach more stores take at most 1/renewShare of the time. A
	// store that refuses them would otherwise cause one each hour.
	renewShare = 25
)

// chainOf returns the chain that ends with the first backup, from the full one on. It is nil if a
// link is missing. all is newest first.
func chainOf(all []Kept) (chain []Kept) {
	for _, k := range all {
		if len(chain) > 0 && !k.isBaseOf(chain[0]) {
			continue
		}
		chain = slices.Insert(chain, 0, k)
		if k.Base == 0 {
			return chain
		}
	}
	return nil
}

// small reports whether a full backup is so small that the next one should be full too. The limit
// is lower for a recovery point in a bucket: it is sent and downloaded every minute, and those
// bytes are paid for.
func (w *writer) small(full *Kept) bool {
	point := w.track != w.m.tracks[honeyant.FarPlace{}]
	if point && slices.ContainsFunc(w.stores, w.colony.IsBucket) {
		return full.Length < uint64(w.m.o.PartSize)/256
	}
	return full.Length < uint64(w.m.o.PartSize)/16
}

// needs is what a backup asks of the stores that hold its chain.
type needs struct {
	fit    func(honeyant.Store) bool
	wanted []honeyant.StoreID // a full backup is made if one of these lacks the chain
	must   bool               // a backup fails unless all of wanted take it
}

// findChain lets the backup continue the chain of the newest earlier one, if that is recent, and
// sound on as many stores as a full one would get. It then goes to the same stores, so that each of
// them is enough for a restore.
func (w *writer) findChain(earlier []Kept, n needs) error {
	chain := chainOf(earlier)
	if chain == nil || w.track.doubt || earlier[0].Holds.Incarnation != w.colony.Incarnation {
		return nil
	}
	full, most := &chain[0], chain[0].Length/2
	above := lengthOf(chain[1:])
	if w.small(full) || !w.tight && (w.kept.Made.Sub(full.Made).Abs() > fullEvery || above > most) {
		return nil
	}
	holders, up, err := w.soundStores(chain, n.fit)
	if err != nil {
		return err
	}
	if n.must && covers(holders, n.wanted) && !covers(up, n.wanted) { // a full one would fail too
		return honeyant.E("backup.MakePoint", honeyant.Unavailable, "", errors.New("a store there does not answer"))
	}
	lacking := !w.tight && (len(holders) < len(w.stores) || !covers(holders, n.wanted))
	if len(up) < w.least || n.must && !covers(up, n.wanted) || lacking && !time.Now().Before(w.track.renew) {
		return nil
	}
	w.chain = chain
	w.chainStores = up
	for w.links < len(chain) && !slices.ContainsFunc(holders, func(s honeyant.StoreID) bool { return !w.track.holds(s, &chain[w.links]) }) {
		w.links++
	}
	return nil
}

func covers(stores, wanted []honeyant.StoreID) bool {
	return !slices.ContainsFunc(wanted, func(s honeyant.StoreID) bool { return !slices.Contains(stores, s) })
}

func lengthOf(links []Kept) (sum uint64) {
	for i := range links {
		sum += links[i].Length
	}
	return sum
}

// chooseBase decides how many links of the chain stay below the backup; none makes it a full one.
// fresh is the bytes of keys and values that have changed since the last link, if that is known.
func (w *writer) chooseBase(fresh uint64) {
	if w.links == 0 {
		return
	}
	full := &w.chain[0]
	size := lengthOf(w.chain[w.links:]) + full.packed(fresh)
	for w.links > 0 && (w.links >= maxLinks || !w.tight && w.chain[w.links-1].Length <= linkRatio*size) {
		w.links--
		size += w.chain[w.links].Length
	}
	// The state has halved: free that space.
	if !w.tight && w.kept.Holds.Bytes < full.Holds.Bytes/2 {
		w.links = 0
	}
	if w.links > 0 {
		w.stores = w.chainStores
		w.kept.Base = w.chain[w.links-1].Number
	}
}

// soundStores returns the stores that hold the full backup of a chain, and those of them that
// answer. It checks the manifest, and as many other chunks as needed to get through the chain once
// in checkEvery. If this leader does not know the chain yet, it checks them all.
func (w *writer) soundStores(chain []Kept, fit func(honeyant.Store) bool) (holders, up []honeyant.StoreID, _ error) {
	t := w.track
	for _, id := range chain[0].holders() {
		s, ok := w.colony.Store(id)
		if n, _ := w.colony.Node(s.Node); ok && fit(s) && s.Takes() && n.State != honeyant.NodeOut && s.Available >= w.room {
			holders = append(holders, id)
			if w.colony.StoreUp(id) {
				up = append(up, id)
			}
		}
	}
	refs, chunks := make([]refReader, len(chain)), 0
	for i := range chain {
		refs[i] = refReader{d: w.m.o.Meta, k: &chain[i]}
		chunks += chain[i].Chunks()
	}
	check := func(link *refReader, ref honeyant.ChunkRef) {
		up = slices.DeleteFunc(up, func(s honeyant.StoreID) bool { return t.holds(s, link.k) && !w.check(link.k, ref, s) })
	}
	all := w.since == nil || t.checked.IsZero()
	t.credit += float64(lengthOf(chain)) * min(1, float64(time.Since(t.checked))/float64(checkEvery))
	t.checked = time.Now()
	if all {
		t.credit = 0
		t.next = 0
	}
	first, err := refs[0].get(w.ctx, 0)
	if err == nil && !all {
		check(&refs[0], first)
	}
	for done := 0; done < chunks && err == nil; done++ {
		link, part := 0, t.next%chunks
		for ; part >= chain[link].Chunks(); link++ {
			part -= chain[link].Chunks()
		}
		var ref honeyant.ChunkRef
		ref, err = refs[link].get(w.ctx, part)
		if err != nil || !all && t.credit < float64(ref.Sum.Length) {
			break
		}
		t.credit = max(0, t.credit-float64(ref.Sum.Length))
		t.next = (t.next + 1) % chunks
		check(&refs[link], ref)
		err = w.advance("checking the earlier backups", uint64(done+1), uint64(chunks))
	}
	if errors.Is(err, errNoPage) {
		return nil, nil, nil
	}
	unsound := func(s honeyant.StoreID) bool { return !t.holds(s, &chain[0]) }
	return slices.DeleteFunc(holders, unsound), slices.DeleteFunc(up, unsound), err
}

// check has a store read a chunk back from its disk, and notes damage. It reports whether the store
// answered.
func (w *writer) check(k *Kept, ref honeyant.ChunkRef, store honeyant.StoreID) bool {
	err := error(honeyant.NotExist)
	if i := slices.IndexFunc(ref.Replicas, func(r honeyant.Replica) bool { return r.Store == store }); i >= 0 {
		var sum honeyant.ChunkSum
		if c, ok := w.m.o.Chunks.(objectChecker); ok && w.colony.IsBucket(store) {
			err = c.CheckObject(w.ctx, ref.ID, ref.Replicas[i])
		} else {
			sum, err = w.m.o.Chunks.Verify(w.ctx, store, ref.ID, ref.Replicas[i].Generation)
			if err == nil && sum != ref.Sum {
				err = honeyant.Corrupt
			}
		}
	}
	if errors.Is(err, honeyant.Unavailable) || w.ctx.Err() != nil {
		return false
	}
	if err != nil {
		w.m.o.Log.Warn("a store has lost part of a backup of the metadata", "number", k.Number, "store", store, "error", err)
		w.track.damaged = append(w.track.damaged, damage{k.Number, store})
	}
	return true
}
