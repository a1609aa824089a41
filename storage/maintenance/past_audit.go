package maintenance

// Most of a far place's past belongs to no live chunk, so neither the healer nor the scrub looks at
// it. The audit of the past compares the place with the catalog, daily and after any sign of
// damage. It replaces what is lost if the colony still has the bytes, and marks the points that
// still lack something. Nothing states a marked point as a way back (J17).

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/retention"
)

const (
	pastBatch = 256              // needs that are looked for side by side
	pastRetry = 10 * time.Minute // after an audit or a repair that has failed
)

// PastAuditor schedules the audits. It is a part of the job bucket, also for zones.
type PastAuditor struct {
	s    *Service
	turn syncx.Turn // one audit at a time

	mu     sync.Mutex // guards places and what it points to
	places map[honeyant.FarPlace]*pastSchedule
}

// PastAuditor returns the part that checks the kept recovery points.
func (s *Service) PastAuditor() *PastAuditor { return s.pastAudit }

type pastSchedule struct {
	checked time.Time // when the last audit began that has ended
	asked   bool
	rest    time.Time // of the job's next one, at the soonest
}

func (pa *PastAuditor) with(place honeyant.FarPlace, use func(*pastSchedule)) {
	pa.mu.Lock()
	defer pa.mu.Unlock()
	if pa.places[place] == nil {
		pa.places[place] = &pastSchedule{}
	}
	use(pa.places[place])
}

// ask has the places audited soon whose points use a store.
func (pa *PastAuditor) ask(store honeyant.StoreID) {
	if pa.s.o.Past == nil {
		return
	}
	all, _ := pa.s.o.Past.Points() // the audit would fail too
	for _, p := range all {
		if slices.Contains(p.Stores, store) {
			pa.with(p.Place, func(k *pastSchedule) { k.asked = true })
		}
	}
}

// noteDamage must come before the metadata forgets that a replica is damaged.
func (pa *PastAuditor) noteDamage(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID, r honeyant.Replica) error {
	if !pa.s.past.on() || !pa.s.o.Past.Needs(id, r) {
		return nil
	}
	defer pa.ask(r.Store)
	return pa.s.o.Past.NoteDamage(ctx, id, r)
}

// Checked returns since when all kept points of a place were found there or made, or zero if this
// leader does not know.
func (pa *PastAuditor) Checked(place honeyant.FarPlace) (at time.Time) {
	pa.with(place, func(k *pastSchedule) { at = k.checked })
	if !at.IsZero() || pa.s.o.Past == nil {
		return at
	}
	all, _ := pa.s.o.Past.Points()
	if kept := all.In(place); len(kept) > 0 && kept[0].Made.After(pa.s.far.began) {
		return kept[0].Made
	}
	return at
}

// step runs the audits that are due.
func (pa *PastAuditor) step(ctx context.Context, m *honeyant.Map) error {
	if !pa.s.past.on() {
		return nil
	}
	all, err := pa.s.o.Past.Points()
	for _, place := range all.Places() {
		due := time.Since(pa.Checked(place)) > auditEvery
		pa.with(place, func(k *pastSchedule) { due = (due || k.asked) && !time.Now().Before(k.rest) })
		if !due {
			continue
		}
		if _, err := pa.audit(ctx, place, repairing); err != nil {
			pa.s.o.Log.Debug("the past of a far place was not audited", "place", place, "error", err)
		}
	}
	return err
}

// PastAudit is the outcome of an audit of the past.
type PastAudit struct {
	Damaged int // points
	New     int // of these, the ones that were stated as restorable until now
}

// Audit compares a place with what its kept points need.
func (pa *PastAuditor) Audit(ctx context.Context, place honeyant.FarPlace) (PastAudit, error) {
	return pa.audit(ctx, place, repairing)
}

// auditMode is how far an audit goes. A drill writes nothing, and leaves repairs to the job.
type auditMode int

const (
	repairing auditMode = iota
	looking
	reading // all that only the past has
)

func (pa *PastAuditor) audit(ctx context.Context, place honeyant.FarPlace, mode auditMode) (PastAudit, error) {
	if err := pa.turn.Take(ctx); err != nil {
		return PastAudit{}, err
	}
	defer pa.turn.Give()
	m, began := pa.s.o.Map(), time.Now()
	if m == nil || !pa.s.past.on() {
		return PastAudit{}, nil
	}
	pa.with(place, func(k *pastSchedule) { k.asked = false })
	a := &pastPass{s: pa.s, m: m, place: place, mode: mode}
	err := a.run(ctx)
	pa.with(place, func(k *pastSchedule) {
		k.rest = time.Now().Add(lookShare * time.Since(began))
		if err == nil {
			k.checked = began
		}
		if mode != repairing && len(a.harmed) > 0 {
			k.asked = true
		}
		if err != nil || a.again {
			k.asked, k.rest = true, later(k.rest, time.Now().Add(pastRetry))
		}
	})
	return a.outcome, err
}

// pastPass is one audit of one place.
type pastPass struct {
	s     *Service
	m     *honeyant.Map
	place honeyant.FarPlace
	mode  auditMode

	points     retention.Points // when it began
	unlabelled func() []uint32  // those of them that no restore would find
	repairable func() (bool, error)
	harmed     map[uint32]bool // by number, also of points that were kept meanwhile
	again      bool            // a repair has failed
	repaired   int             // replicas
	outcome    PastAudit
}

// pastNeed is a need, and what is known of its replica.
type pastNeed struct {
	retention.Need
	live *meta.ChunkInfo // nil: the colony has forgotten the chunk
	seen bool            // by a listing, or by the inventory
	lost error
}

func (a *pastPass) run(ctx context.Context) error {
	all, err := a.s.o.Past.Points()
	a.points = slices.DeleteFunc(all.In(a.place), func(p retention.Point) bool { return !p.Stands(a.m) })
	if err != nil || len(a.points) == 0 {
		return err
	}
	a.harmed = map[uint32]bool{}
	a.unlabelled = sync.OnceValue(func() []uint32 { return a.s.past.unlabelled(ctx, &archive{}, a.points) })
	a.repairable = sync.OnceValues(func() (bool, error) { return a.mayRepair(ctx) })
	listing, err := a.s.pastAudit.listPast(ctx, a.place)
	if err != nil {
		return err
	}
	defer listing.close()
	var batch []pastNeed
	for need, err := range a.s.o.Past.NeedsOf(a.points) {
		n := pastNeed{Need: need}
		if err == nil {
			n.live, err = a.s.pastAudit.chunkNow(ctx, n.ID)
		}
		if err == nil {
			n.seen, err = listing.has(&n)
		}
		if err == nil && a.doubts(&n) {
			batch = append(batch, n)
		}
		if err == nil && len(batch) == pastBatch {
			err, batch = a.settle(ctx, batch), nil
		}
		if err != nil {
			return err
		}
	}
	if err := a.settle(ctx, batch); err != nil {
		return err
	}
	return a.record(ctx)
}

// suspected reports whether only a reading of the replica can clear it.
func (n *pastNeed) suspected() bool {
	return n.Damaged || n.live != nil && slices.Contains(n.live.Replicas, record.ReplicaInfo{Replica: n.Replica, Bad: true})
}

// doubts reports whether the store must be asked about a replica.
func (a *pastPass) doubts(n *pastNeed) bool { return !n.seen || a.reads(n) }

func (a *pastPass) reads(n *pastNeed) bool {
	return n.suspected() || a.mode == reading && !sound(n.live, n.Replica)
}

// settle asks for some replicas, and repairs or counts those that are lost.
func (a *pastPass) settle(ctx context.Context, batch []pastNeed) error {
	err := sideBySide(ctx, len(batch), farAtOnce, func(ctx context.Context, i int) error {
		n := &batch[i]
		err := a.s.pastAudit.probe(ctx, n.ID, n.Replica, a.reads(n))
		if !lostReplica(err) {
			return err
		}
		n.lost = err
		return nil
	})
	for i := 0; err == nil && i < len(batch); i++ {
		if n := &batch[i]; n.lost != nil {
			err = a.lose(ctx, n)
		} else if n.Damaged {
			err = a.s.o.Past.Replace(ctx, n.ID, n.Replica, n.Replica.Generation)
		}
	}
	return err
}

// lose deals with a replica that its store lacks.
func (a *pastPass) lose(ctx context.Context, n *pastNeed) error {
	all, err := a.s.o.Past.Points()
	needing := slices.DeleteFunc(all.In(a.place), func(p retention.Point) bool { return !n.Of(p) })
	if err != nil || len(needing) == 0 { // its points have ended meanwhile
		return err
	}
	if sound(n.live, n.Replica) {
		if _, err := a.s.report(ctx, n.ID, n.Replica, n.lost); err != nil {
			return err
		}
	}
	if err := a.s.o.Past.NoteDamage(ctx, n.ID, n.Replica); err != nil {
		return err
	}
	if a.mode == repairing && slices.ContainsFunc(needing, func(p retention.Point) bool { return !slices.Contains(a.unlabelled(), p.Number) }) {
		err := a.repair(ctx, n)
		if err == nil {
			a.repaired++
			return nil
		}
		a.again = a.again || !errors.Is(err, errNoRepair)
	}
	for _, p := range needing {
		a.harmed[p.Number] = true
	}
	return ctx.Err()
}

// record marks the harmed points, and clears the others.
func (a *pastPass) record(ctx context.Context) error {
	found := func(p *retention.Point) retention.Harm {
		switch {
		case !a.harmed[p.Number]:
			return retention.Unharmed
		case slices.Contains(a.unlabelled(), p.Number):
			return retention.Unlabelled
		}
		return retention.Damaged
	}
	all, err := a.s.o.Past.Points()
	if err != nil {
		return err
	}
	news := false
	for _, p := range all.In(a.place) {
		harm := found(&p)
		news = news || harm != p.Harm
		if harm == retention.Damaged {
			a.outcome.Damaged++
		}
		if harm == retention.Damaged && p.Harm == retention.Unharmed {
			a.outcome.New++
		}
	}
	if a.outcome.New+a.repaired > 0 {
		a.s.o.Log.Warn("a far place has lost data of its past", "place", a.place, "repaired", a.repaired, "damaged points", a.outcome.Damaged)
	}
	if !news {
		return nil
	}
	return retention.SetHarm(ctx, a.s.o.Meta, a.place, found)
}
