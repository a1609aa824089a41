package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
)

// The Maker decides when a backup is due, has it written and verified, and puts it into the list. A
// failure at any step must not cost an older backup. So those are deleted only after the list that
// replaces them is saved (B2), and a backup is left alone if it is unknown whether that save took
// effect.

// Chunks is what a Maker does to stores; replica.Client implements it. Safe for concurrent use.
type Chunks interface {
	// Write returns when data are on stable storage in every store of the answer, which may be
	// fewer than targets.
	Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
		next func(bad []honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error)
	// Read fills p with the chunk's bytes from off on.
	Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error
	// Verify reads a replica back from its disk.
	Verify(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error)
	// Delete removes exactly that generation; absent is not an error.
	Delete(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error
}

// Options of a Maker. Zero values mean the defaults in parentheses.
type Options struct {
	Meta   meta.Doer // the leader's own
	Chunks Chunks
	Map    func() *honeyant.Map
	// Copy calls use with a private copy of the state of one moment, on which others do not wait.
	// For recovery points it must be a kv.DB.
	Copy func(use func(kv.Reader) error) error
	// Watcher notes the changes of that state. With it, and copies that are Keepers, a backup reads
	// only what has changed. It may be nil.
	Watcher *Watcher
	// Changes is a number that rises after each change of a file. It may be nil.
	Changes func() uint64
	// Tight reports whether the disk of the state has no room for kept copies. Default: never.
	Tight func() bool
	// Spared reports whether a replica of a replaced backup must stay. Default: never.
	Spared func(honeyant.ChunkID, honeyant.Replica) bool
	// Unconfirmed reports whether the state may be wrong. The backups from before that doubt stay
	// meanwhile. Default: never.
	Unconfirmed func() bool
	// Before is called before each backup, to store in the metadata what the backup should include.
	// Default: nothing.
	Before func(ctx context.Context)
	Log    *slog.Logger

	Every    time.Duration // (1 h)
	First    time.Duration // after this leader began, at the soonest (5 min)
	Deadline time.Duration // for a backup to make any progress (30 min)
	PartSize int           // bytes of a chunk (honeyant.ChunkSize, which is the most)
}

func (o Options) withDefaults() Options {
	def := func(d *time.Duration, v time.Duration) {
		if *d <= 0 {
			*d = v
		}
	}
	def(&o.Every, time.Hour)
	def(&o.First, 5*time.Minute)
	def(&o.Deadline, 30*time.Minute)
	if o.PartSize <= 0 || o.PartSize > partSize {
		o.PartSize = partSize
	}
	if o.Tight == nil {
		o.Tight = func() bool { return false }
	}
	if o.Unconfirmed == nil {
		o.Unconfirmed = func() bool { return false }
	}
	if o.Spared == nil {
		o.Spared = func(honeyant.ChunkID, honeyant.Replica) bool { return false }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

// mostCopies bounds the nodes that get a backup. Any one of them is enough for a restore.
const mostCopies = 5

// Maker makes backups while this node leads. Safe for concurrent use.
type Maker struct {
	o       Options
	began   time.Time
	life    context.Context // ends with Close
	stop    context.CancelFunc
	turn    sync.Mutex                   // held while a backup is made, or waits for a recovery point
	writing syncx.Turn                   // held while either is made; guards tracks
	tracks  map[honeyant.FarPlace]*track // the zero place is that of the hourly backups
	hold    hold

	mu      sync.Mutex // guards the rest
	next    time.Time  // when the next one is due; zero: not known yet
	problem string
	newest  uint32 // the number of the last backup that this Maker has listed
	ask     asking
	prompt  prompting
}

// NewMaker makes a Maker for one leadership. Close it if it has a Watcher.
func NewMaker(o Options) *Maker {
	m := &Maker{o: o.withDefaults(), began: time.Now(), writing: syncx.New(1), tracks: map[honeyant.FarPlace]*track{}}
	m.prompt.changes = map[uint32]uint64{}
	m.life, m.stop = context.WithCancel(context.Background())
	return m
}

// Problem says in a sentence that the last backup failed, or pushed older ones out; or is empty.
func (m *Maker) Problem() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.problem
}

func (m *Maker) report(problem string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.problem = problem
}

// Job returns the background job that makes a backup when one is due.
func (m *Maker) Job() worker.Job {
	return worker.Job{Name: "backup", Every: min(time.Minute, m.o.Every), Pace: 1, Backoff: time.Minute, MaxBackoff: 10 * time.Minute, Run: m.step}
}

func (m *Maker) step(ctx context.Context, p *worker.Pace) (bool, error) {
	m.relieve()
	due, err := m.due(ctx)
	if _, asked := m.asked(); err != nil || !due && !asked {
		return false, err
	}
	made, err := m.make(ctx, p, false)
	if err != nil {
		return false, err
	}
	p.Count("made", 1)
	p.Progress(fmt.Sprintf("%d files and directories kept %d times", made.Holds.Inodes, made.Copies()), 0, 0)
	return false, nil
}

// due reports whether the next hourly backup is due. A new leader goes by the time of the newest
// backup. That came from another clock, so it waits at least First and at most Every.
func (m *Maker) due(ctx context.Context) (bool, error) {
	now := time.Now()
	m.mu.Lock()
	next := m.next
	m.mu.Unlock()
	if next.IsZero() {
		list, err := Summary(ctx, m.o.Meta)
		if err != nil {
			return false, err
		}
		rest := m.o.First
		if k := list.Newest(); k != nil {
			rest = max(m.o.First, min(m.o.Every, m.o.Every-now.Sub(k.Made)))
		}
		m.mu.Lock()
		m.next = cmp.Or(m.next, now.Add(rest)) // unless it was hurried meanwhile
		next = m.next
		m.mu.Unlock()
	}
	return !now.Before(next), nil
}

func (m *Maker) later(next time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next = next
}

// Make makes a backup now. smaller accepts that most files are gone, and so ends that alarm. Kinds:
// Conflict (one is being made), NoSpace, Unavailable (too few stores answer).
func (m *Maker) Make(ctx context.Context, smaller bool) (*Kept, error) {
	return m.make(ctx, nil, smaller)
}

func (m *Maker) make(ctx context.Context, p *worker.Pace, smaller bool) (made *Kept, _ error) {
	const op = "backup.Make"
	m.awaitReports(ctx)
	// A backup that a job has asked for or hurried does not take m.turn, so it never makes a
	// person's request fail with Conflict.
	if asked, _ := m.asked(); p == nil || !asked && !m.hurried() {
		if !m.turn.TryLock() {
			return nil, honeyant.E(op, honeyant.Conflict, "", errors.New("a backup is running; wait until it ends"))
		}
		defer m.turn.Unlock()
	}
	job.Tell(ctx, "preparing", 0, 0)
	if err := m.writing.Take(ctx); err != nil {
		return nil, honeyant.E(op, honeyant.Unavailable, "", fmt.Errorf("a far copy is being brought up to date: %w", err))
	}
	defer m.writing.Give()
	defer m.running()()
	err := m.attempt(ctx, func(life context.Context, w *writer, list *List) (err error) {
		w.pace = p
		w.asked, _ = m.asked()
		made, err = w.backUp(life, list, smaller)
		w.answer(life, made, err)
		return err
	})
	if err != nil {
		m.report(fmt.Sprintf("The last attempt failed: %s.", honeyant.Plain(err)))
	}
	return made, err
}

var errStalled = errors.New("the backup has stopped making progress")

// attempt calls run with a new writer, and cleans up afterwards. The context that run gets outlasts
// the writer's deadline. The caller holds m.writing.
func (m *Maker) attempt(life context.Context, run func(life context.Context, w *writer, list *List) error) error {
	if m.life.Err() != nil {
		return honeyant.E("backup.Make", honeyant.NotLeader, "", nil)
	}
	life, end := context.WithCancel(life)
	defer end()
	defer context.AfterFunc(m.life, end)()
	ctx, cancel := context.WithCancelCause(life)
	defer cancel(nil)
	w := &writer{m: m, ctx: ctx, began: time.Now(), room: 2 * partSize, stall: time.AfterFunc(m.o.Deadline, func() { cancel(errStalled) })}
	defer w.stall.Stop()
	list, err := Summary(ctx, m.o.Meta)
	if err != nil {
		return err
	}
	if m.o.Before != nil {
		m.o.Before(ctx)
	}
	w.colony = m.o.Map()
	if w.colony == nil || w.colony.Incarnation == 0 {
		return honeyant.E("backup.begin", honeyant.Unavailable, "", errors.New("no cluster map yet"))
	}
	err = run(life, w, list)
	w.next.drop()
	if w.lost { // the next attempt reads all of the state
		w.track.doubt = w.since == nil
		w.track.forget()
	}
	if err != nil && context.Cause(ctx) == errStalled {
		return honeyant.E("backup.Make", honeyant.Unavailable, "", errors.Join(errStalled, err))
	}
	return err
}

// backUp makes one backup. w.pace is nil if a person has asked for it, who always gets a full one.
func (w *writer) backUp(life context.Context, list *List, smaller bool) (*Kept, error) {
	const op = "backup.Make"
	m := w.m
	err := w.chooseStores(list)
	if err == nil {
		err = w.begin(list)
	}
	w.follow(honeyant.FarPlace{}, list.Kept)
	if err == nil && w.pace != nil {
		err = w.findChain(list.Kept, needs{fit: func(s honeyant.Store) bool { return !s.Far }, wanted: nearBuckets(w.colony)})
	}
	if err != nil {
		return nil, honeyant.E(op, honeyant.Other, "", err)
	}
	err = w.copyState(func(db kv.Reader) error {
		if err := w.count(db); err != nil {
			return err
		}
		if w.links == 0 {
			if err := list.sweep(w.ctx, m.o.Meta, db); err != nil {
				return err
			}
		}
		if err := w.fitsTight(); err != nil {
			return err
		}
		return w.write(db)
	})
	if err == nil {
		err = w.verify()
	}
	if err != nil {
		m.discard(life, w.kept) // nothing names it
		return nil, honeyant.E(op, honeyant.Other, fmt.Sprintf("backup %d", w.kept.Number), err)
	}
	gone, err := w.take(list, smaller)
	if err != nil {
		m.discard(life, gone...)
		return nil, err
	}
	w.remember()
	m.retire(life, gone)
	for place, t := range m.tracks {
		switch {
		case place.IsZero():
		case !slices.Contains(w.colony.FarPlaces(), place):
			t.forget()
			delete(m.tracks, place)
		case w.pace == nil: // a person who doubts the backups gets the recovery points checked too
			t.checked = time.Time{}
		}
	}
	return &w.kept, nil
}

// take puts the backup at the head of the list, expires older ones, and saves the list. It returns
// the backups to delete: the expired ones, or the new one if the list certainly lacks it.
func (w *writer) take(list *List, smaller bool) (unnamed []Kept, err error) {
	m := w.m
	now := w.m.o.Map()
	confirmed := !m.o.Unconfirmed()
	if now != nil && confirmed { // a bucket keeps its point until it has a backup again
		unnamed = list.dropPoints(func(p *Point) bool {
			return !slices.Contains(now.FarPlaces(), p.Place) && (!now.IsBucket(p.Place.Bucket) || w.kept.In(p.Place.Bucket))
		})
	}
	buckets := slices.DeleteFunc(now.Buckets(), func(id honeyant.StoreID) bool { return list.PointAt(honeyant.FarPlace{Bucket: id}) != nil })
	all := append([]Kept{w.kept}, list.Kept...)
	keep, alarm := larger(all, list.Alarm != "")
	if smaller {
		keep = nil
		alarm = ""
	}
	if alarm != "" && list.Alarm == "" {
		m.o.Log.Warn("most files are gone since the last backup", "detail", alarm)
	}
	if !confirmed {
		keep = append(keep, oldest(all)...)
	}
	stay, gone := expire(all, append(keep, m.hourly(all)...), buckets...)
	list.Kept = stay
	list.Alarm = alarm
	problem := ""
	err = list.save(w.ctx, m.o.Meta)
	for confirmed && errors.Is(err, honeyant.TooLarge) { // rather fewer backups than none
		last := len(list.Kept) - 1
		for last > 0 && slices.ContainsFunc(list.Kept, list.Kept[last].isBaseOf) {
			last--
		}
		if last == 0 {
			break
		}
		problem = fmt.Sprintf("Older backups were deleted early: %s.", honeyant.Plain(err))
		gone = append(gone, list.Kept[last])
		list.Kept = slices.Delete(list.Kept, last, last+1)
		err = list.save(w.ctx, m.o.Meta)
	}
	switch {
	case errors.Is(err, honeyant.Conflict), errors.Is(err, honeyant.TooLarge):
		return []Kept{w.kept}, err
	case err != nil: // the save may have worked; if not, the inventory finds the chunks
		return nil, err
	}
	m.later(time.Now().Add(m.o.Every))
	m.report(problem)
	level := slog.LevelInfo
	if w.pace != nil && m.hurried() && m.hourly(all)[0] != w.kept.Number { // not a line each minute
		level = slog.LevelDebug
	}
	m.o.Log.Log(w.ctx, level, "the metadata were backed up", "number", w.kept.Number, "inodes", w.kept.Holds.Inodes, "bytes", w.kept.Length, "copies", w.kept.Copies())
	return append(unnamed, gone...), nil
}

// keptInDoubt is how many of the oldest backups stay while the state is unconfirmed. It is well
// above what expire leaves, so it covers all from before the doubt, whenever that began.
const keptInDoubt = 32

// oldest returns the numbers of the backups that stay while the state is unconfirmed.
func oldest(all []Kept) (numbers []uint32) {
	for _, k := range all[max(0, len(all)-keptInDoubt):] {
		numbers = append(numbers, k.Number)
	}
	return numbers
}

// discardDeadline bounds the deletion of one chunk that is not wanted any more.
const discardDeadline = time.Minute

// discard deletes backups that nothing names any more, of each the manifest first, so that a scan
// does not take the rest for a backup. A store that fails is not asked again: the inventory finds
// what remains. life is not the writer's context: a backup that has stalled is to leave nothing.
func (m *Maker) discard(life context.Context, all ...Kept) {
	failed := map[honeyant.StoreID]bool{}
	for i := range all {
		k := &all[i]
		refs := refReader{d: m.o.Meta, k: k}
		for part := 0; part < k.Chunks() && life.Err() == nil; part++ {
			ctx, cancel := context.WithTimeout(life, discardDeadline)
			ref, _ := refs.get(ctx, part) // an error leaves it without replicas
			for _, r := range ref.Replicas {
				if failed[r.Store] || ctx.Err() != nil || m.o.Spared(ref.ID, r) {
					continue
				}
				if err := m.o.Chunks.Delete(ctx, r.Store, ref.ID, r.Generation); err != nil {
					failed[r.Store] = true
					m.o.Log.Debug("chunks of an old backup stay for now", "store", r.Store, "error", err)
				}
			}
			cancel()
		}
		ctx, cancel := context.WithTimeout(life, discardDeadline)
		_ = dropPages(ctx, m.o.Meta, k) // or the next full backup does
		cancel()
	}
}

// chooseStores chooses the stores for a full backup. It prefers stores with room for one like the
// last. A backup that a job waits for to free space accepts stores with less room.
func (w *writer) chooseStores(list *List) error {
	keep := honeyant.Policy{}.On(w.colony)
	choose := func(size int64) ([]honeyant.StoreID, error) {
		return placement.Choose(w.colony, honeyant.Policy{}, max(keep.Copies, min(len(keep.Holders), mostCopies)), placement.Options{Size: size})
	}
	w.full = int64(list.FullLength())
	stores, err := choose(max(w.room, w.full))
	if len(stores) < keep.Least {
		w.tight = w.asked
		stores, err = choose(w.room)
	}
	if len(stores) < keep.Least && w.asked {
		w.room = TightRoom
		stores, err = choose(w.room)
	}
	w.stores = append(stores, nearBuckets(w.colony)...)
	w.least = keep.Least
	if len(w.stores) == 0 {
		return err
	}
	if len(w.stores) < w.least {
		return honeyant.E("backup.begin", honeyant.Unavailable, "", fmt.Errorf("%d stores can take it, and it needs %d", len(w.stores), w.least))
	}
	return nil
}

// begin reserves a number that was never used, by saving the list. That commit also proves that the
// state has all that was acknowledged before the time of the backup.
func (w *writer) begin(list *List) error {
	list.Last++
	w.m.noteChanges(list)
	w.kept = Kept{Number: list.Last, Made: time.Now().UTC().Truncate(time.Second)}
	return list.save(w.ctx, w.m.o.Meta)
}
