// This file schedules nightly snapshots by default, and removes them when new data need the space.
// The default is set only once in a colony's life, so a person's choice stays.

package snapshot

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// Nightly is the period that is like daily, but whose snapshots only root can enter, and which give
// way when space is short. It is also the name of the job that sees to that.
const Nightly = "nightly"

// settingNights holds a nightsRecord. It exists once the default has been scheduled.
const settingNights = SettingSchedules + ".nightly"

type nightsRecord struct {
	Since   time.Time `json:"since"`
	GaveWay time.Time `json:"gave_way,omitzero"`
}

var errNightly = errors.New("nightly needs format level 9; upgrade all machines, then run `honeyant upgrade --finish` (see `honeyant help older-releases`)")

// Space describes a colony's capacity, in bytes of one copy.
type Space struct {
	Total, Free   int64 // under the policy with the smallest part free; zero if that is not known
	MetadataTight bool  // its disk will soon refuse changes
}

// Parts of the space, in per cent.
const (
	// Below lowFree the oldest nights go one by one, as long as snapshots hold leastHeld.
	lowFree, leastHeld = 20, 1
	// Below shortFree all go, and none is made. The trash yields from there on, and would free
	// nothing that a snapshot still has.
	shortFree = 10
)

const (
	// freeLag is how long the space of a removed snapshot may take to show as free.
	freeLag = 90 * time.Second
	// unscheduledLife is how long a night is kept whose schedule was removed.
	unscheduledLife = 7 * 24 * time.Hour
	// noteEvery is how often a lasting shortage is recorded anew.
	noteEvery = time.Hour
)

func (r Space) below(percent int64) bool { return r.Free < r.Total/100*percent }

func (r Space) short() bool { return r.MetadataTight || r.below(shortFree) }

// nights schedules the nightly snapshots, and lets them give way. It is safe for concurrent use.
type nights struct {
	k        *Manager
	planning syncx.Turn  // held while the default is scheduled
	planned  atomic.Bool // and the record has been read

	mu      sync.Mutex
	gaveWay time.Time

	// Only the job uses these.
	noted   time.Time // gaveWay, as it is stored
	removed time.Time // when it last removed a snapshot
	offered *bool     // whether writers count on the snapshots' space; nil before the first step
}

// GaveWay returns when a nightly snapshot was last removed early or not made, for lack of space.
func GaveWay(k *Manager) time.Time {
	k.nights.mu.Lock()
	defer k.nights.mu.Unlock()
	return k.nights.gaveWay
}

func (n *nights) noteGivingWay(at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.After(n.gaveWay) {
		n.gaveWay = at
	}
}

// plan schedules the default, unless that was done before. Its first snapshot is due next midnight.
// A colony whose root has a daily schedule needs none.
func (n *nights) plan(ctx context.Context) error {
	o := &n.k.o
	if o.Room == nil || n.planned.Load() || o.Level() < feature.Nightly {
		return nil
	}
	if err := n.planning.Take(ctx); err != nil {
		return err
	}
	defer n.planning.Give()
	was, err := setting.LoadJSON[nightsRecord](ctx, o.Meta, settingNights)
	if err == nil && was.Since.IsZero() {
		err = n.k.change(ctx, func(list []Schedule) ([]Schedule, error) { return withDefault(list, o.Now()), nil })
		if err == nil {
			err = setting.UpdateJSON(ctx, o.Meta, settingNights, func(r *nightsRecord) { r.Since = o.Now() })
		}
	}
	n.noteGivingWay(was.GaveWay)
	n.planned.Store(err == nil)
	return err
}

// withDefault adds the default to the schedules, if they lack it and have room for it.
func withDefault(list []Schedule, now time.Time) []Schedule {
	more := append(slices.Clone(list), Schedule{Path: "/", Every: Nightly, Keep: periods[Nightly].keep, Since: now})
	covers := func(s Schedule) bool { return s.Path == "/" && (s.Every == Nightly || s.Every == "daily") }
	if slices.ContainsFunc(list, covers) || checkRoom(more) != nil {
		return list
	}
	return more
}

// skips reports whether space is too short for a nightly snapshot that is due, and notes that.
func (n *nights) skips() bool {
	if n.k.o.Room == nil {
		return false
	}
	room, err := n.k.o.Room()
	if err != nil || !room.short() { // the job reports the error
		return false
	}
	n.noteGivingWay(n.k.o.Now())
	return true
}

// step is a job of its own, because making or deleting another snapshot may take long. While there
// is room it reads only local state.
func (n *nights) step(ctx context.Context, _ *worker.Pace) (more bool, err error) {
	if err := n.plan(ctx); err != nil || !n.planned.Load() {
		return false, err
	}
	some := slices.ContainsFunc(n.k.There(), func(s Snapshot) bool { return s.Schedule == Nightly })
	err = n.offer(ctx, some)
	if some {
		err = errors.Join(err, n.giveWay(ctx))
	}
	return false, errors.Join(err, n.store(ctx))
}

// offer tells writers whether to wait for the space of nightly snapshots.
func (n *nights) offer(ctx context.Context, some bool) error {
	if n.offered != nil && *n.offered == some {
		return nil
	}
	always := strconv.FormatInt(math.MaxInt64, 10)
	err := setting.Update(ctx, n.k.o.Meta, meta.SettingNightlyRoom, func(old []byte) ([]byte, error) {
		switch {
		case some:
			return []byte(always), nil
		case string(old) == always:
			return strconv.AppendInt(nil, time.Now().Add(freeLag).Unix(), 10), nil
		}
		return old, nil
	})
	if err == nil {
		n.offered = &some
	}
	return err
}

// giveWay removes nightly snapshots if space is short. One that a rollback needs stays.
func (n *nights) giveWay(ctx context.Context) error {
	o := &n.k.o
	room, err := o.Room()
	if err != nil {
		return err
	}
	if !room.short() {
		if !room.below(lowFree) || time.Since(n.removed) < freeLag {
			return nil
		}
		space, err := meta.Do(ctx, o.Meta, &meta.GetSpace{Volume: o.Volume})
		if err != nil || int64(space.Saved) < room.Total/100*leastHeld {
			return err
		}
	}
	home, all, err := n.k.all(ctx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(f found) bool { return !f.ready() || f.Schedule != Nightly })
	if !room.short() { // the last night is worth the most
		all = all[:max(0, len(all)-1)]
	}
	n.removed = time.Now()
	for _, f := range all {
		if o.InUse != nil && o.InUse(ctx, f.Name) {
			continue
		}
		if err := ignoreGone(n.k.discard(ctx, home, f.name)); err != nil {
			return err
		}
		n.noteGivingWay(o.Now())
		if !room.short() {
			break
		}
	}
	return nil
}

// store lets the next leader know that snapshots have given way.
func (n *nights) store(ctx context.Context) error {
	at := GaveWay(n.k)
	if at.Sub(n.noted) < noteEvery {
		return nil
	}
	err := setting.UpdateJSON(ctx, n.k.o.Meta, settingNights, func(r *nightsRecord) { r.GaveWay = at })
	if err == nil {
		n.noted = at
	}
	return err
}

// expireUnscheduled removes one old nightly snapshot whose schedule has been removed.
func (n *nights) expireUnscheduled(ctx context.Context, home honeyant.Ino, all []found, list []Schedule) (bool, error) {
	o := &n.k.o
	for _, f := range all {
		scheduled := func(s Schedule) bool { return s.Path == f.Path && s.Every == Nightly }
		old := f.ready() && f.Schedule == Nightly && o.Now().Sub(f.Began) > unscheduledLife
		if old && !slices.ContainsFunc(list, scheduled) && (o.InUse == nil || !o.InUse(ctx, f.Name)) {
			return true, n.k.discard(ctx, home, f.name)
		}
	}
	return false, nil
}
