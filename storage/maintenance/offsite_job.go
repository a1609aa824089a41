package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
)

// A place is stuck once it lacks a change for so many of its intervals. Unless it reports a
// problem, that is at least leastStuck.
const (
	stuckIntervals = 3
	leastStuck     = 10 * time.Minute
)

// A new leader hurries no backup for storesStart, or for startPatience while a store is away.
const (
	storesStart   = 5 * time.Second
	startPatience = time.Minute
)

// offSiter is the job offsite. It gets the metadata into the buckets that hold copies, and ends the
// doubt about one that had lost its marker. While nothing changes, it only reads the markers.
type offSiter struct {
	s *Service

	// These belong to the goroutine of the job.
	seen    offSiteView
	hurried map[honeyant.StoreID]hurried
	audited map[string]uint32 // by the mark of a doubt: a backup with a higher number ends it

	mu      sync.Mutex                      // guards current
	current map[honeyant.FarPlace]time.Time // when a place last had all changes
}

// offSiteView is what the job needs of the metadata.
type offSiteView struct {
	applied  uint64
	list     *backup.List
	policies []meta.PolicyReply
	doubted  objects.DoubtedBuckets
}

// hurried is the last backup that was hurried for a bucket.
type hurried struct {
	at   time.Time
	rest time.Duration
	had  uint32 // the bucket's newest one before
}

func newOffSiter(s *Service) *offSiter {
	return &offSiter{s: s, hurried: map[honeyant.StoreID]hurried{}, audited: map[string]uint32{}, current: map[honeyant.FarPlace]time.Time{}}
}

// local answers reads without a quorum, and so wakes no idle colony.
type local struct{ state kv.Reader }

func (l local) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	reply, _, err := meta.Eval(l.state, meta.Env{}, op)
	return reply, err
}

func (j *offSiter) read(ctx context.Context) (v offSiteView, err error) {
	state := j.s.o.State
	v.applied = j.s.applied()
	if v.list, err = backup.Summary(ctx, local{state}); err != nil {
		return v, err
	}
	if v.policies, err = meta.Policies(state, j.s.o.Volume); err != nil {
		return v, err
	}
	v.doubted, err = objects.LoadDoubted(ctx, local{state})
	return v, err
}

// prompt reports whether a place is a near bucket that gets a backup after each change.
func (v *offSiteView) prompt(m *honeyant.Map, place honeyant.FarPlace) bool {
	id := place.Bucket
	if id == 0 || !m.FarPlaceOf(id).IsZero() {
		return false
	}
	return slices.ContainsFunc(v.policies, func(p meta.PolicyReply) bool {
		return p.Policy.Bucket == id || slices.Contains(p.Policy.Pinned, id)
	})
}

func (j *offSiter) step(ctx context.Context, _ *worker.Pace) (more bool, failed error) {
	m := j.s.o.Map()
	// Just after a restore, a backup would get a number that the old incarnation may have used.
	if j.s.o.Points == nil || j.s.o.State == nil || m == nil || m.Incarnation < j.s.o.Incarnation {
		return false, nil
	}
	now, changes, places := time.Now(), j.s.changes(), offSitePlaces(m)
	if len(places) == 0 {
		j.s.heal.births.forget(changes)
		return false, nil
	}
	if j.seen.applied == 0 || j.seen.applied != j.s.applied() {
		seen, err := j.read(ctx)
		if err != nil {
			return false, err
		}
		j.seen = seen
	}
	var named []uint64
	for _, place := range places {
		if place.Bucket != 0 && j.s.o.Glance != nil {
			j.s.o.Glance(ctx, place.Bucket)
		}
		newest := j.seen.list.NewestAt(place)
		has, known := j.s.o.Points.ChangesIn(newest)
		prompt := j.seen.prompt(m, place)
		if known {
			named = append(named, has)
		}
		if known && has >= changes {
			j.mu.Lock()
			j.current[place] = now
			j.mu.Unlock()
		} else if prompt && j.storesReady(m) {
			j.hurry(place.Bucket, newest)
		}
		if mark := j.seen.doubted[place.Bucket]; mark != "" {
			failed = errors.Join(failed, j.settle(ctx, m, place, mark, newest))
		}
	}
	if len(named) > 0 { // backups take turns, so one that is being made has more than these
		j.s.heal.births.forget(slices.Min(named))
	}
	return false, failed
}

// storesReady keeps a new leader's first backup from missing the machines that are still starting.
func (j *offSiter) storesReady(m *honeyant.Map) bool {
	led := time.Since(j.s.far.began)
	return led > startPatience || led > storesStart && allUp(m)
}

// hurry asks for a backup for a near bucket: every FarEvery, and ever more rarely if none arrives.
func (j *offSiter) hurry(id honeyant.StoreID, newest *backup.Kept) {
	last := j.hurried[id]
	if j.s.o.Buckets.Failure(id) != nil { // it gets one as soon as it works
		last.rest = 0
		j.hurried[id] = last
		return
	}
	var has uint32
	if newest != nil {
		has = newest.Number
	}
	if has != last.had {
		last.rest = 0
	}
	if time.Since(last.at) < max(last.rest, j.s.o.FarEvery) || !j.s.o.Points.Hurry() {
		return
	}
	j.hurried[id] = hurried{time.Now(), wait.Next(last.rest, j.s.o.FarEvery, j.s.o.Points.Every()), has}
	_ = j.s.group.Wake("backup") // a job that has not started yet runs by itself
}

// settle reports what a doubted bucket has lost, and ends the doubt once it has a newer backup.
func (j *offSiter) settle(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, mark string, newest *backup.Kept) error {
	after, audited := j.audited[mark]
	switch {
	case !audited:
		return j.audit(ctx, m, place.Bucket, mark)
	case newest != nil && newest.Number > after:
		return objects.ClearDoubted(ctx, j.s.o.Meta, place.Bucket, mark)
	case m.FarPlaceOf(place.Bucket).IsZero():
		j.hurry(place.Bucket, newest)
	default:
		j.s.far.with(place, func(l *farLag) { l.made = false })
	}
	return nil
}

func (j *offSiter) audit(ctx context.Context, m *honeyant.Map, id honeyant.StoreID, mark string) error {
	if j.s.o.Buckets.Failure(id) != nil {
		return nil
	}
	if err := j.s.o.Buckets.Owned(ctx, id); err != nil {
		return err
	}
	if _, err := j.s.countMissing(ctx, m, id); err != nil {
		return err
	}
	after, err := j.s.o.Points.Recheck(ctx)
	if err == nil {
		j.audited[mark] = after
		j.s.KeepPoint() // its past may be gone too
	}
	return err
}

// Stuck says that the newest backup of a place does not follow the changes, or returns nil. The
// place may be a near bucket, or zero for the colony's own stores.
func (s *Service) Stuck(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace) error {
	if s.o.Points == nil || s.o.State == nil {
		return nil
	}
	seen, err := s.offSite.read(ctx)
	if err != nil {
		return err
	}
	if seen.doubted[place.Bucket] != "" {
		return errors.New("it had lost its marker, and is being checked and filled again")
	}
	newest := seen.list.NewestAt(place)
	if newest == nil {
		return errors.New("it has no backup")
	}
	if s.Overtaken(ctx, m, place) {
		return errZoneOvertaken
	}
	if gap, err := gapOf(ctx, s.withoutQuorum(), seen.list, place); err != nil {
		return err
	} else if gap != nil {
		return errors.New("its newest recovery point lacks " + gap.Lacks)
	}
	if has, known := s.o.Points.ChangesIn(newest); known && has == s.changes() {
		return nil
	}
	s.offSite.mu.Lock()
	lag := time.Since(later(newest.Made, s.offSite.current[place]))
	s.offSite.mu.Unlock()
	every, problem := s.o.Points.Every(), ""
	if slices.Contains(m.FarPlaces(), place) {
		every, problem = s.o.FarEvery, s.FarLag(place).Problem
	} else if seen.prompt(m, place) {
		every = s.o.FarEvery
	}
	switch {
	case problem != "" && lag > stuckIntervals*every:
		return fmt.Errorf("it is stuck, and %s behind: %s", human.About(lag), problem)
	case lag > max(leastStuck, stuckIntervals*every):
		return fmt.Errorf("it is stuck, and %s behind; see honeyant status and honeyant worker ls", human.About(lag))
	}
	return nil
}
