package maintenance

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/retention"
)

// inventory compares what metadata list with what the stores really hold.
type inventory struct {
	s          *Service
	quarantine map[suspect]time.Time     // unknown replicas that may go, since when
	spare      map[suspect]bool          // strays whose chunks have passed proveCopies
	backups    *backup.List              // those of the metadata when the stock was taken; no chunk of them is listed otherwise
	summary    *backup.List              // of these
	running    atomic.Pointer[time.Time] // when the step in progress began; nil if there is none
	asked      atomic.Bool               // somebody waits for the next step
	stock      *expectedSums             // nil before the first step
	odd        map[shelf]oddity          // as the last step found them
}

func newInventory(s *Service) *inventory {
	return &inventory{s: s, quarantine: map[suspect]time.Time{}, spare: map[suspect]bool{}}
}

// loadBackups reads the references of the backups again if their list has changed.
func (v *inventory) loadBackups(ctx context.Context) error {
	summary, err := backup.Summary(ctx, v.s.o.Meta)
	if err != nil || reflect.DeepEqual(summary, v.summary) {
		return err
	}
	list, err := backup.Load(ctx, v.s.o.Meta)
	if err == nil {
		v.backups, v.summary = list, summary
	}
	return err
}

// close ends the feed. No step may be running.
func (v *inventory) close() {
	if v.stock != nil {
		v.stock.feed.Close()
		v.stock = nil
	}
}

// writers are the sessions of an incarnation at one moment.
type writers struct {
	incarnation uint32
	lowWater    map[honeyant.SessionID]uint64 // of those that live
	next        honeyant.SessionID
}

// abandoned reports whether a chunk of their incarnation could no longer be committed.
func (w *writers) abandoned(id honeyant.ChunkID) bool {
	if w == nil || id.Incarnation() != w.incarnation || id.Session() >= w.next {
		return false
	}
	lowWater, alive := w.lowWater[id.Session()]
	return !alive || id.Counter() < lowWater
}

// suspect is a replica that a store holds and metadata do not list.
type suspect struct {
	store honeyant.StoreID
	id    honeyant.ChunkID
	gen   honeyant.Generation
}

func (s suspect) hash() uint64 { return chunk.InventoryHash(s.id, s.gen) }

func (s suspect) replica() honeyant.Replica {
	return honeyant.Replica{Store: s.store, Generation: s.gen}
}

// InventoryState is what the last inventory found.
type InventoryState struct {
	At          time.Time
	Replicas    uint64
	Bytes       uint64
	Missing     uint64   // listed, but not in the store: reported as bad, and replaced
	Bad         uint64   // found missing or damaged earlier, and not replaced yet
	Unknown     uint64   // in a store, but not listed and not of a running write
	Quarantined uint64   // of these, waiting to be deleted
	Skipped     []string // stores that did not answer
	Refused     string   // why nothing is deleted, if it is too much

	compared  []honeyant.StoreID
	unchecked []suspect // listed and not found, but a bug has kept them from being reported
}

// More unknown replicas in a store than one in unknownShare, and than unknownFloor, are for a
// person to look at (J4). The floor is for small stores: what a colony that was full leaves behind
// is soon more than a hundredth of them.
const (
	unknownShare = 100
	unknownFloor = 64
)

func (v *inventory) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m := v.s.o.Map()
	if m == nil {
		return false, nil
	}
	began := time.Now()
	v.running.Store(&began)
	defer v.running.Store(nil)
	state, err := v.take(ctx, m, p, v.asked.Swap(false))
	if err != nil {
		return false, err
	}
	if err := v.expire(ctx, m, &state); err != nil {
		return false, err
	}
	v.s.update(func(st *State) { st.Inventory = state })
	p.Progress(fmt.Sprintf("%d replicas, %d missing, %d unknown", state.Replicas, state.Missing, state.Unknown), 0, 0)
	return false, nil
}

// Compared reports whether an inventory has compared the stores with the metadata since a moment.
// If not, it starts one.
func (s *Service) Compared(stores []honeyant.StoreID, since time.Time) (bool, error) {
	running, last := s.inventory.running.Load(), s.State().Inventory
	if !last.At.Before(since) && !slices.ContainsFunc(stores, func(id honeyant.StoreID) bool { return !slices.Contains(last.compared, id) }) {
		return true, nil
	}
	if running != nil && !running.Before(since) {
		return false, nil
	}
	return false, s.TakeStock()
}

// Inventory takes stock now, without deleting anything, and answers what it found.
func (s *Service) Inventory(ctx context.Context) (InventoryState, error) {
	m := s.o.Map()
	if m == nil {
		return InventoryState{}, honeyant.E("maintenance.Inventory", honeyant.Unavailable, "", errors.New("no cluster map yet"))
	}
	look := newInventory(s) // it relies on nothing that is remembered
	defer look.close()
	state, err := look.take(ctx, m, nil, true)
	if err != nil {
		return state, err
	}
	state.Quarantined = s.State().Inventory.Quarantined
	for _, store := range m.Buckets() {
		s.collect.addStrays(store, &state)
		missing, err := s.countMissing(ctx, m, store)
		if state.Missing += missing; err != nil {
			state.Skipped = append(state.Skipped, fmt.Sprintf("%s: %s", store, honeyant.Plain(err)))
		}
	}
	return state, nil
}

// confirmAtOnce is how many missing replicas are confirmed at the same time, to share commits.
const confirmAtOnce = 8

// confirmAll reports the replicas that are really missing, and counts them.
func (t *stocktaking) confirmAll(ctx context.Context, missing []suspect) error {
	gone, bad := make([]bool, len(missing)), make([]bool, len(missing))
	var g errgroup.Group
	g.SetLimit(confirmAtOnce)
	for i, s := range missing {
		g.Go(func() (err error) {
			bad[i], err = t.bad.try(ctx, "the inventory", s.id, func() (err error) {
				gone[i], err = t.v.confirmMissing(ctx, s)
				return err
			})
			return err
		})
	}
	err := g.Wait()
	for i, s := range missing {
		if gone[i] {
			t.state.Missing++
		}
		if bad[i] {
			t.state.unchecked = append(t.state.unchecked, s)
		}
	}
	return err
}

// confirmMissing asks again: the chunk may have been dropped or made in between.
func (v *inventory) confirmMissing(ctx context.Context, s suspect) (bool, error) {
	r, err := meta.Do(ctx, v.s.o.Meta, &meta.GetChunk{Volume: v.s.o.Volume, Chunk: s.id})
	if errors.Is(err, honeyant.NotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	for _, rep := range r.Chunk.Replicas {
		if rep.Store != s.store || rep.Generation != s.gen || rep.Bad || rep.Dropping || r.Dead {
			continue
		}
		sum, err := v.s.o.Chunks.Verify(ctx, s.store, s.id, s.gen)
		if err == nil && sum == r.Chunk.Sum || errors.Is(err, honeyant.Unavailable) {
			return false, nil
		}
		return v.s.report(ctx, s.id, rep.Replica, err)
	}
	return false, nil
}

// judgeUnknown quarantines replicas whose writer will never commit them (J4).
func (v *inventory) judgeUnknown(ctx context.Context, st *compared, state *InventoryState) error {
	store := st.ID
	if len(st.strays) == 0 {
		return nil
	}
	live, next, err := v.liveSessions(ctx)
	if err != nil {
		return err
	}
	confirmed, err := v.s.confirmed(ctx)
	if err != nil {
		return err
	}
	var unknown, looked []suspect
	m := v.s.o.Map()
	if m == nil {
		return honeyant.E("maintenance.inventory", honeyant.NotLeader, "", nil)
	}
	if err := v.s.zones.judge(ctx, m, store, st.strays); errors.Is(err, errZoneOvertaken) {
		return nil // they are another history's
	} else if err != nil {
		return err
	}
	present, unsure := m.Incarnation, v.s.o.Unsure()
	sessions := &writers{present, live, next}
	for _, s := range st.strays {
		if v.s.writing(s.id) || unsure && (s.id.IsBackup() || s.id.Incarnation() == present) {
			continue
		}
		if s.id.IsBackup() {
			if v.backups.Garbage(s.id, confirmed) && !v.s.o.Past.Needs(s.id, s.replica()) {
				unknown = append(unknown, s)
			}
			continue
		}
		if s.id.Incarnation() != present {
			known, err := v.listed(ctx, s)
			if err != nil {
				return err
			}
			if !known && s.id.Incarnation() < confirmed {
				state.Unknown++
				looked = append(looked, s) // a person has confirmed: however many they are
			} else if !known {
				state.Unknown++
				state.Refused = fmt.Sprintf("%s holds replicas made before the metadata were promoted or restored that no file refers to: nothing is deleted until a person has looked and says honeyant fsck --confirm-incarnation", store)
			}
			continue
		}
		if !sessions.abandoned(s.id) {
			continue // a write that may still be committed
		}
		// Not of a chunk that is known, or not this generation of it: a second put, a heal that was
		// given up.
		if known, err := v.listed(ctx, s); err != nil {
			return err
		} else if !known && (v.s.released.Load().abandoned(s.id) || v.superfluous(m, s.id, state)) {
			state.Unknown++
			looked = append(looked, s)
		} else if !known {
			unknown = append(unknown, s)
		}
	}
	state.Unknown += uint64(len(unknown))
	if limit := max(unknownFloor, st.replicas/unknownShare); uint64(len(unknown)) > limit {
		state.Refused = fmt.Sprintf("%s holds %d replicas that no file refers to, more than %d: nothing of them is deleted; crashes leave such replicas, so if your files are all there, run honeyant fsck --confirm-incarnation", store, len(unknown), limit)
		return nil
	}
	now := time.Now()
	for _, s := range append(unknown, looked...) {
		if _, known := v.quarantine[s]; !known {
			v.quarantine[s] = now
		}
	}
	return nil
}

// superfluous reports whether a chunk has all its copies in stores where this inventory has just
// found them. One more is what a repair leaves that is cut short, and no sign of lost metadata.
func (v *inventory) superfluous(m *honeyant.Map, id honeyant.ChunkID, state *InventoryState) bool {
	c, _ := v.stock.feed.Get(id)
	if c == nil || c.Count == 0 {
		return false
	}
	verdict := judge(m, c)
	unseen := func(r honeyant.Replica) bool {
		return !m.IsBucket(r.Store) && !slices.Contains(state.compared, r.Store)
	}
	return !verdict.short() && !verdict.lost() && !slices.ContainsFunc(verdict.counting, unseen)
}

// confirmedSetting is the incarnation, in decimal, below which a person has confirmed that replicas
// which no file refers to may go.
const confirmedSetting = "confirmed_incarnation"

// confirmed reads it; 0 if nobody has confirmed anything. A confirmation from before a restore
// does not count: later points may have new copies of old chunks.
func (s *Service) confirmed(ctx context.Context) (uint32, error) {
	r, err := meta.Do(ctx, s.o.Meta, &meta.GetSetting{Name: confirmedSetting})
	if err != nil || s.o.Past.Restored() {
		return 0, err
	}
	n, err := strconv.ParseUint(string(r.Value), 10, 32)
	if err != nil {
		return 0, nil // absent, or nothing that a person confirmed
	}
	return uint32(n), nil
}

// ConfirmIncarnation says that a person has looked: replicas made before the present incarnation
// that no file refers to go into quarantine, and are deleted when it is over. A later promotion or
// restore needs a confirmation of its own. What writers have abandoned so far goes too, however
// much it is, while this leader lasts. It answers the present incarnation.
func (s *Service) ConfirmIncarnation(ctx context.Context) (uint32, error) {
	m := s.o.Map()
	if m == nil {
		return 0, honeyant.E("maintenance.ConfirmIncarnation", honeyant.NotLeader, "", nil)
	}
	live, next, err := s.inventory.liveSessions(ctx)
	if err != nil {
		return 0, err
	}
	if err := retention.ForgetOrigin(ctx, s.o.Meta); err != nil {
		return 0, err
	}
	if err := s.zones.takeBack(ctx, m); err != nil {
		return 0, err
	}
	s.released.Store(&writers{m.Incarnation, live, next})
	value := strconv.AppendUint(nil, uint64(m.Incarnation), 10)
	_, err = meta.Do(ctx, s.o.Meta, &meta.PutSetting{Name: confirmedSetting, Value: value})
	s.collect.auditSoon()
	return m.Incarnation, err
}

// listed reports whether metadata list exactly this replica, or are about to (an intent has no
// generation yet, so a chunk with a copy in progress to the store counts). So does the past.
func (v *inventory) listed(ctx context.Context, s suspect) (bool, error) {
	if v.s.o.Past.Needs(s.id, s.replica()) {
		return true, nil
	}
	r, err := meta.Do(ctx, v.s.o.Meta, &meta.GetChunk{Volume: v.s.o.Volume, Chunk: s.id})
	if errors.Is(err, honeyant.NotExist) {
		return false, nil
	}
	if err != nil {
		return true, err
	}
	for _, rep := range r.Chunk.Replicas {
		if rep.Store == s.store && rep.Generation == s.gen {
			return true, nil
		}
	}
	for _, i := range r.Intents {
		if i.Store == s.store {
			return true, nil
		}
	}
	return false, nil
}

// liveSessions are those that may still commit chunks, with their low-water marks, and the number
// of the next one.
func (v *inventory) liveSessions(ctx context.Context) (map[honeyant.SessionID]uint64, honeyant.SessionID, error) {
	r, err := meta.Do(ctx, v.s.o.Meta, &meta.ListSessions{})
	if err != nil {
		return nil, 0, err
	}
	live := map[honeyant.SessionID]uint64{}
	for _, s := range r.Sessions {
		if !s.Dead {
			live[s.ID] = s.LowWater
		}
	}
	return live, r.Next, nil
}

// expire deletes what has been in quarantine long enough, after asking once more.
func (v *inventory) expire(ctx context.Context, m *honeyant.Map, state *InventoryState) error {
	var bad badItems
	for s, since := range v.quarantine {
		mayBeLast := slices.ContainsFunc(state.unchecked, func(u suspect) bool { return u.id == s.id })
		if time.Since(since) < v.s.o.Quarantine || state.Refused != "" || v.s.o.Unconfirmed() || mayBeLast || v.oldPointNeeds(m, s) || v.s.Overtaken(ctx, m, m.FarPlaceOf(s.store)) {
			state.Quarantined++
			continue
		}
		if err := bad.pass(ctx, "the inventory", s.id, func() error { return v.endQuarantine(ctx, s) }); err != nil {
			return err
		}
	}
	return nil
}

// endQuarantine deletes a replica unless the metadata lists it by now.
func (v *inventory) endQuarantine(ctx context.Context, s suspect) error {
	known, err := v.listed(ctx, s)
	if err != nil {
		return err
	}
	if !known && v.s.o.Chunks.Delete(ctx, s.store, s.id, s.gen) != nil {
		return ctx.Err() // its store does not answer: later
	}
	delete(v.quarantine, s)
	delete(v.spare, s)
	return nil
}

// oldPointNeeds reports whether a stray may belong to a far zone's recovery point from before a
// restore, which is the zone's newest until this incarnation has made one (J10).
func (v *inventory) oldPointNeeds(m *honeyant.Map, s suspect) bool {
	if !inFarZone(m, s.store) || s.id.Incarnation() == m.Incarnation {
		return false
	}
	p := v.backups.PointAt(m.FarPlaceOf(s.store))
	return p == nil || p.Holds.Incarnation != m.Incarnation
}
