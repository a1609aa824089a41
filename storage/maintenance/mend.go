package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/storage/replica"
)

// mended is how it went with one chunk.
type mended struct {
	copies, copied int64 // made, and their bytes
	err            error
}

const (
	mendTurns   = 8 // each adds or removes one replica
	addTargets  = 3 // stores tried for one copy
	targetDraws = 4 // a copy goes to the least busy of so many stores that placement has drawn
)

// mend looks at one chunk afresh and does all that it needs: copies first, then drops.
func (h *healer) mend(ctx context.Context, id honeyant.ChunkID) (out mended) {
	for range mendTurns {
		r, err := meta.Do(ctx, h.s.o.Meta, &meta.GetChunk{Volume: h.s.o.Volume, Chunk: id})
		if errors.Is(err, honeyant.NotExist) || err == nil && r.Dead {
			return out
		}
		m := h.s.o.Map()
		if err == nil && m == nil {
			err = honeyant.E("maintenance.heal", honeyant.NotLeader, "", nil)
		}
		if err != nil {
			out.err = err
			return out
		}
		c := &r.Chunk
		v := judge(m, c)
		had := len(v.sources)
		switch {
		case !v.actionable() && v.missing == 0:
			return out
		case v.lost():
			err = h.revive(ctx, c, &v)
		case v.missing > 0:
			if err = h.add(ctx, c, &v); errors.Is(err, honeyant.NoSpace) && h.makeWay(ctx, c, &v) {
				err = nil
			}
		case v.unfinishedDrop() >= 0:
			err = h.finishDrop(ctx, m, id, v.dropping[v.unfinishedDrop()])
		case v.upload != 0 && !v.droppable():
			_, err = h.send(ctx, c, &v, v.upload)
		case len(v.wider) > 0:
			rand.Shuffle(len(v.wider), func(i, j int) { v.wider[i], v.wider[j] = v.wider[j], v.wider[i] })
			_, err = h.send(ctx, c, &v, v.wider...)
		default:
			i := slices.IndexFunc(v.surplus, func(r honeyant.Replica) bool { return m.StoreUp(r.Store) })
			err = h.drop(ctx, c, &v, v.surplus[i])
		}
		if len(v.sources) > had {
			out.copies, out.copied = out.copies+1, out.copied+int64(c.Sum.Length)
		}
		if out.err = err; err != nil {
			return out
		}
	}
	return out
}

// makeWay removes a half-dropped or damaged copy, which may stand where the missing one should be.
// It reports whether it did.
func (h *healer) makeWay(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan) bool {
	if i := v.unfinishedDrop(); i >= 0 && h.finishDrop(ctx, v.m, c.ID, v.dropping[i]) == nil {
		return true
	}
	return len(v.bad) > 0 && h.drop(ctx, c, v, v.bad[0]) == nil
}

// add makes one more replica (J1). A target that fails is given up for another one.
func (h *healer) add(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan) error {
	exclude := v.excluded()
	draw := func(exclude []honeyant.StoreID) (targets []honeyant.StoreID) {
		o := placement.Options{Exclude: exclude, Beside: storesOf(v.counting), Size: int64(c.Sum.Length)}
		for range targetDraws {
			one, _ := placement.Choose(v.m, v.policy, 1, o) // it fails only for lack of room
			if len(one) > 0 && !slices.Contains(targets, one[0]) {
				targets = append(targets, one[0])
			}
		}
		return targets
	}
	var failed error
	for range addTargets {
		targets := draw(append(h.s.throttled(v.m), exclude...))
		if len(targets) == 0 {
			targets = draw(exclude)
		}
		if len(targets) == 0 {
			return cmp.Or(failed, v.noRoom())
		}
		target, err := h.send(ctx, c, v, targets...)
		switch {
		case err == nil, target == 0, ctx.Err() != nil, errors.Is(err, honeyant.NotLeader), errors.Is(err, honeyant.Stale), errors.Is(err, honeyant.Corrupt):
			return err
		}
		failed = err
		exclude = append(exclude, target)
	}
	return failed
}

func (v *chunkPlan) noRoom() error {
	return honeyant.E("maintenance.heal", honeyant.NoSpace, "", fmt.Errorf("chunks want %d copies on different machines, and no other machine that may take one is up and has room", v.wanted))
}

// changed reports whether an operation failed because its chunk was deleted or changed meanwhile.
func changed(err error) bool {
	return errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Conflict)
}

// send is copyTo by the lanes, to the first of the targets that has room in its own. It returns
// that target, or 0 if it never began.
func (h *healer) send(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, targets ...honeyant.StoreID) (honeyant.StoreID, error) {
	s := h.lanes.newSeat(v.m, copying, c.Sum.Length, targets...)
	s.from = h.s.senders(v, targets[0])
	s.shares = s.shares && len(s.from) > 0
	if err := h.lanes.board(ctx, s); err != nil {
		return 0, err
	}
	defer h.lanes.leave(s)
	from, to := s.call.from.store, s.call.to.store
	ref := honeyant.ChunkRef{ID: c.ID, Sum: c.Sum, Replicas: slices.Clone(v.sources)}
	if i := slices.Index(storesOf(ref.Replicas), from); i > 0 {
		ref.Replicas[0], ref.Replicas[i] = ref.Replicas[i], ref.Replicas[0]
	}
	return to, h.copyBy(ctx, c, v, to, func(ctx context.Context) replica.Result {
		return h.lanes.ride(ctx, s, ref, func(ctx context.Context) replica.Result { return h.copyAlone(ctx, c, v, to) })
	})
}

// senders returns the near machines that should send a chunk to target: those that are not
// throttled, and of these the ones in its zone, if there are any.
func (s *Service) senders(v *chunkPlan, target honeyant.StoreID) []stop {
	sources := s.rested(v.m, v.sources)
	if len(sources) == 0 {
		sources = v.sources
	}
	store, _ := v.m.Store(target)
	to, _ := v.m.Node(store.Node)
	var all, beside []stop
	for _, r := range sources {
		store, _ := v.m.Store(r.Store)
		if store.IsBucket() || store.Far {
			continue
		}
		all = append(all, stop{r.Store, lane{store.Node, sending}})
		if from, _ := v.m.Node(store.Node); from.SameZone(to) {
			beside = append(beside, all[len(all)-1])
		}
	}
	if len(beside) > 0 {
		return beside
	}
	return all
}

// copyTo makes a replica in target at once, and adds it to v's sources.
func (h *healer) copyTo(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, target honeyant.StoreID) error {
	return h.copyBy(ctx, c, v, target, func(ctx context.Context) replica.Result { return h.copyAlone(ctx, c, v, target) })
}

// copyAlone copies one chunk, from a machine that is not throttled if it can.
func (h *healer) copyAlone(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, target honeyant.StoreID) (r replica.Result) {
	rested := h.s.rested(v.m, v.sources)
	if len(rested) > 0 {
		r.Generation, r.Sum, r.Err = h.s.o.Chunks.Copy(ctx, honeyant.ChunkRef{ID: c.ID, Sum: c.Sum, Replicas: rested}, target)
	}
	if len(rested) == 0 || r.Err != nil {
		r.Generation, r.Sum, r.Err = h.s.o.Chunks.Copy(ctx, v.ref(c), target)
	}
	return r
}

// copyBy is copyTo with a way to move the bytes.
func (h *healer) copyBy(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, target honeyant.StoreID, move func(context.Context) replica.Result) error {
	if v.m.IsBucket(target) {
		if err := h.s.o.Buckets.Failure(target); err != nil {
			return err
		}
	}
	done, err := h.admit(ctx, c, v, target)
	if err != nil {
		return err
	}
	defer done()
	made := honeyant.Replica{Store: target}
	err = h.addReplica(ctx, c, target, func(ctx context.Context) (honeyant.Generation, honeyant.ChunkSum, error) {
		r := move(ctx)
		made.Generation = r.Generation
		return r.Generation, r.Sum, r.Err
	})
	if err != nil {
		return err
	}
	if v.m.IsBucket(target) {
		h.downloads.note(c.ID, made)
	}
	v.sources = append(v.sources, made)
	return nil
}

// addReplica is one heal: intent, copy, end. A failure in between leaves an intent, which the
// next sweep gives up, or a copy that nobody lists, which the inventory finds.
func (h *healer) addReplica(ctx context.Context, c *meta.ChunkInfo, target honeyant.StoreID, store func(context.Context) (honeyant.Generation, honeyant.ChunkSum, error)) error {
	ctx, cancel := h.s.step(ctx)
	defer cancel()
	m := h.s.o.Map()
	done := h.intents.use(c.ID, target)
	ended := false
	defer func() { done(ended) }()
	intent, err := meta.Do(ctx, h.s.o.Meta, &meta.HealBegin{Volume: h.s.o.Volume, Chunk: c.ID, Store: target})
	if err != nil {
		return err
	}
	end := &meta.HealEnd{Volume: h.s.o.Volume, Chunk: c.ID, Store: target, Intent: intent.Intent}
	var gen honeyant.Generation
	var sum honeyant.ChunkSum
	copyErr := worker.Guard(ctx, func() (err error) { // the intent must end after a panic too
		gen, sum, err = store(ctx)
		return err
	})()
	if copyErr == nil {
		end.Generation, end.Sum = gen, sum
	}
	// A failed copy gives its intent up (generation 0), even when the step's time is over.
	endCtx, cancelEnd := context.WithTimeout(context.WithoutCancel(ctx), giveUpTimeout)
	defer cancelEnd()
	_, err = meta.Do(endCtx, h.s.o.Meta, end)
	ended = err == nil
	if copyErr == nil && (errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.Corrupt)) {
		// Refused for certain: this copy is nobody's, and never will be anybody's.
		err = errors.Join(err, h.s.remove(endCtx, m, c.ID, honeyant.Replica{Store: target, Generation: gen}))
	}
	return errors.Join(copyErr, err)
}

// drop takes one surplus or damaged replica away, after reading the others back.
func (h *healer) drop(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, victim honeyant.Replica) error {
	begin := &meta.DropBegin{Volume: h.s.o.Volume, Chunk: c.ID, Replica: victim}
	staying := slices.Concat(v.counting, v.also)
	if len(staying) == 0 { // the victim blocks the only store that the policy allows
		staying = slices.Clone(v.sources)
	}
	// The metadata counts only verified ones on stores that are up.
	staying = slices.DeleteFunc(staying, func(r honeyant.Replica) bool { return !v.m.StoreUp(r.Store) || r == victim })
	if !slices.Contains(v.bad, victim) {
		if err := h.s.keep.mayDrop(ctx, v.m, staying); err != nil {
			return err
		}
	}
	for _, r := range staying {
		if slices.Contains(begin.Verified, r) {
			continue
		}
		sum, err := h.readBack(ctx, v.m, c, r, func(ctx context.Context) (honeyant.ChunkSum, error) { return h.verify(ctx, c, v, r) })
		if errors.Is(err, honeyant.Corrupt) || v.m.IsBucket(r.Store) && objects.Damaged(err) || err == nil && sum != c.Sum {
			_, err = h.s.report(ctx, c.ID, r, err)
			return errors.Join(err, honeyant.E("maintenance.drop", honeyant.Corrupt, c.ID.String(), errors.New("another copy is damaged, and is replaced first")))
		}
		if err != nil {
			return err
		}
		begin.Verified = append(begin.Verified, r)
	}
	if slices.Contains(v.bad, victim) {
		if err := h.s.pastAudit.noteDamage(ctx, v.m, c.ID, victim); err != nil {
			return err
		}
	}
	if err := h.s.commit(ctx, begin); err != nil {
		return err
	}
	return h.finishDrop(ctx, v.m, c.ID, victim)
}

// readBack verifies a replica when its machine has room. alone does that if the call is not shared.
func (h *healer) readBack(ctx context.Context, m *honeyant.Map, c *meta.ChunkInfo, r honeyant.Replica, alone func(context.Context) (honeyant.ChunkSum, error)) (honeyant.ChunkSum, error) {
	got := h.lanes.visit(ctx, h.lanes.newSeat(m, verifying, c.Sum.Length, r.Store), c.ID, r, func(ctx context.Context) (got replica.Result) {
		got.Sum, got.Err = alone(ctx)
		return got
	})
	return got.Sum, got.Err
}

// commit runs one operation within a step's time.
func (s *Service) commit(ctx context.Context, op meta.Op) error {
	ctx, cancel := s.step(ctx)
	defer cancel()
	_, err := s.o.Meta.Do(ctx, op)
	return err
}

// verify reads back a replica that is to stay. It downloads an object only if no machine keeps a
// copy, and only once for the drops of one move.
func (h *healer) verify(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan, r honeyant.Replica) (honeyant.ChunkSum, error) {
	if !v.m.IsBucket(r.Store) {
		return h.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
	}
	bucket, err := h.s.o.Buckets.Open(ctx, r.Store)
	if err != nil {
		return honeyant.ChunkSum{}, err
	}
	name := objects.Name{ID: c.ID, Generation: r.Generation}
	onMachine := func(o honeyant.Replica) bool { return !v.m.IsBucket(o.Store) && v.m.StoreUp(o.Store) }
	if h.downloads.recent(c.ID, r) || slices.ContainsFunc(v.counting, onMachine) {
		return c.Sum, bucket.Check(ctx, name)
	}
	sum, err := bucket.Verify(ctx, name)
	if err == nil && sum == c.Sum {
		h.downloads.note(c.ID, r)
	}
	return sum, err
}

// finishDrop runs a drop that is committed; safe to repeat.
func (h *healer) finishDrop(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID, r honeyant.Replica) error {
	if s, known := m.Store(r.Store); known && s.State != honeyant.StoreRemoved && !h.s.o.Past.Spares(id, r) {
		got := h.lanes.visit(ctx, h.lanes.newSeat(m, deleting, 0, r.Store), id, r, func(ctx context.Context) replica.Result {
			return replica.Result{Err: h.s.remove(ctx, m, id, r)}
		})
		if got.Err != nil {
			return got.Err
		}
	}
	return h.s.commit(ctx, &meta.DropEnd{Volume: h.s.o.Volume, Chunk: id, Replica: r})
}

// revive reads the damaged replicas of a chunk that has no other once more: the fault may have been
// on the way, or in a disk that was replaced with its data.
func (h *healer) revive(ctx context.Context, c *meta.ChunkInfo, v *chunkPlan) error {
	for _, r := range v.bad {
		sum, err := h.readBack(ctx, v.m, c, r, func(ctx context.Context) (honeyant.ChunkSum, error) {
			return h.s.o.Chunks.Verify(ctx, r.Store, c.ID, r.Generation)
		})
		if errors.Is(err, errRecalled) {
			return err
		}
		if err == nil && sum == c.Sum {
			return h.s.commit(ctx, &meta.ReportBad{Volume: h.s.o.Volume, Chunk: c.ID, Replica: r, Good: true})
		}
	}
	return honeyant.E("maintenance.heal", honeyant.Corrupt, c.ID.String(), errors.New("all copies that can be reached are damaged"))
}
