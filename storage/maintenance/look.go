package maintenance

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

const (
	judgeEvery = 15 * time.Second // the kinds are judged again so often, because room comes and goes,
	judgeStuck = 3 * time.Second  // and so often while something is stuck
	lookShare  = 200              // but what repeats takes at most one part of so many
)

// look brings the healer's knowledge up to date. It reads all chunks only under a new leader, after
// a policy that is in use has changed, and for those that have become idle.
func (h *healer) look(ctx context.Context, m *honeyant.Map, p *worker.Pace) error {
	ks := h.kinds.Load()
	members, policies, shape := membersOf(m), h.s.o.Policies(), shapeOf(m)
	afresh := shape != h.shape || policies != h.policies
	due := afresh || h.recheck || time.Since(h.judged) > h.judgeAfter()
	outdated := ks != nil && (due || !h.s.watches()) && ks.feed.Outdated()
	repoliced := outdated
	if !h.s.watches() {
		repoliced = policies != h.policies
	}
	if members != h.members || repoliced {
		h.members = "" // until it is done
		if err := h.sweep(ctx, p); err != nil {
			return err
		}
		h.members = members
	}
	began := time.Now()
	switch {
	case h.rescan.Swap(false) || ks == nil || outdated || repoliced || ks.idled():
		if err := h.load(ctx, m); err != nil {
			h.rescan.Store(true)
			return err
		}
		began = time.Now()
	case due:
		ks.judge(m, afresh)
	default:
		return nil
	}
	h.policies, h.recheck = policies, false
	h.noteJudged(shape, began)
	return nil
}

// judgeAfter returns how long a judgement of the kinds lasts while the machines stay as they are.
func (h *healer) judgeAfter() time.Duration {
	if h.outlook.Stuck != "" {
		return max(judgeStuck, lookShare*h.judging)
	}
	return max(judgeEvery, lookShare*h.judging)
}

func (h *healer) noteJudged(shape string, began time.Time) {
	if shape != h.shape {
		h.speed.fade() // other machines do the work now
	}
	h.shape, h.judged, h.judging, h.announce = shape, time.Now(), time.Since(began), true
}

// load counts all chunks anew.
func (h *healer) load(ctx context.Context, m *honeyant.Map) (err error) {
	ks := newKinds(m)
	var loaded atomic.Bool // until then, the older kinds tell the births
	ks.feed, err = h.s.follow(ctx, func(before, after *meta.ChunkInfo) {
		uploaded := h.s.o.NoteChange != nil && ks.reachedBucket(before, after)
		h.births.tell(ks, before, after, uploaded || before == nil && loaded.Load(), h.s.changes())
		if uploaded {
			h.s.o.NoteChange()
		}
	})
	if err != nil {
		return err
	}
	loaded.Store(true)
	if h.s.watches() && !h.kinds.Load().follows() {
		h.births.restart(h.s.changes())
	}
	ks.took = time.Since(ks.at)
	ks.with(func(*backlog) { ks.changed = true })
	h.adopt(ks)
	return nil
}

// follows reports whether there are kinds, and their feed has not failed.
func (ks *kinds) follows() bool {
	if ks == nil {
		return false
	}
	_, err := ks.feed.Get(honeyant.ChunkID{})
	return err == nil
}

// adopt replaces the kinds, and closes the old ones.
func (h *healer) adopt(ks *kinds) {
	if old := h.kinds.Swap(ks); old != nil {
		old.feed.Close()
	}
}

// publish makes the State follow the kinds.
func (h *healer) publish(ks *kinds) {
	if o, ok := ks.sum(); ok {
		h.outlook = o
	}
	o := &h.outlook
	st := o.State
	st.Scanned, st.Policies, st.shape = true, h.policies, h.shape
	if o.repairs+o.moves+o.rezoning > 0 {
		own, moves := h.s.paceOf("heal"), h.s.paceOf("balance")
		st.ETA = h.speed.takes(o.repairs, own) + h.speed.takes(o.moves, max(own, moves))
		st.RezoningETA = h.speed.takes(o.rezoning, max(own, moves))
	}
	h.s.update(func(cur *State) {
		st.Inventory, st.Packs, st.Balance = cur.Inventory, cur.Packs, cur.Balance
		*cur = st
	})
	if !h.announce {
		return
	}
	h.announce = false
	if o.tiering {
		_ = h.s.group.Wake("tier") // a job that has not started yet runs by itself
	}
	for id, b := range st.Buckets {
		if h.s.o.OnStored != nil {
			h.s.o.OnStored(id, b.Stored)
		}
	}
}

// Copies returns how many copies the data on the machines has on average, or 0 if there is none.
func (st *State) Copies() float64 { return float64(st.copyBytes) / float64(max(st.dataBytes, 1)) }

// shapeOf returns what judge depends on: states, not sizes.
func shapeOf(m *honeyant.Map) string {
	if m == nil {
		return ""
	}
	s := ""
	for _, n := range m.Nodes {
		s += fmt.Sprintf("%d:%d%q ", n.ID, n.State, n.Zone)
	}
	for _, st := range m.Stores {
		s += fmt.Sprintf("%d/%d:%d,%t,%t,%t ", st.ID, st.Node, st.State, st.Takes(), st.Missing(), st.Far)
	}
	return s
}

// membersOf returns what the short marks and the lists of replicas depend on: who was removed, and
// which stores are to stay.
func membersOf(m *honeyant.Map) string {
	s := ""
	for _, n := range m.Nodes {
		s += fmt.Sprintf("%d:%t ", n.ID, n.State == honeyant.NodeRemoved)
	}
	for _, st := range m.Stores {
		s += fmt.Sprintf("%d:%t,%t,%t ", st.ID, st.State == honeyant.StoreRemoved, st.Stays(), st.Far)
	}
	return s
}

// sweep takes removed stores off the lists and sets the marks of short chunks right.
func (h *healer) sweep(ctx context.Context, p *worker.Pace) error {
	slice := &meta.SweepChunks{Volume: h.s.o.Volume}
	for seen := uint64(0); ; {
		r, err := meta.Do(ctx, h.s.o.Meta, slice)
		if err != nil {
			return err
		}
		seen += uint64(r.Seen)
		p.Progress("going through the chunks after a change of members or policies", seen, 0)
		if r.EOF || r.Seen == 0 {
			return nil
		}
		slice.After = r.Last
		if err := p.Wait(ctx); err != nil {
			return err
		}
	}
}
