// This file makes changes on the leader one at a time, since two valid changes may conflict. All
// state is in the registry, and a Coordinator first finishes whatever is half stored or half rolled
// back.

package controller

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// namedKeys is how many definitions the record of a change names.
const namedKeys = 3

var validID = lazyregexp.New(`^\w{1,64}$`)

// Options are what a Coordinator needs.
type Options struct {
	Call   Call
	Log    *slog.Logger
	Steady time.Duration // see the constant
	// Restoring reports whether a restore is under way. No pause lapses meanwhile. It may be nil.
	Restoring func() bool
}

// Coordinator makes the changes. Safe for concurrent use.
type Coordinator struct {
	Options
	colony  registry.Client
	journal journal
	turn    syncx.Turn
	wake    chan struct{}
	led     atomic.Pointer[time.Time] // since when Run runs
	asked   sync.Map                  // the IDs of the pauses that somebody has asked for since the last round
}

// NewCoordinator returns one that stores and watches changes while Run runs.
func NewCoordinator(o Options) *Coordinator {
	colony := registry.Client{Call: o.Call}
	return &Coordinator{Options: o, colony: colony, journal: journal{colony}, turn: syncx.New(1), wake: make(chan struct{}, 1)}
}

// Methods returns the commands that a Client calls.
func (k *Coordinator) Methods() api.Methods {
	return api.NewMethods(
		api.Bind(ChangeCheckMethod, k.check),
		api.Bind(ChangeProposeMethod, k.propose),
		api.Bind(ChangeAdmitMethod, k.admit),
		api.Bind(ChangeGetMethod, k.get),
		api.Bind(ChangeResumeMethod, k.resume),
	)
}

// with gives use a state in which no change is half done.
func (k *Coordinator) with(ctx context.Context, use func(*registryState) error) error {
	if err := k.turn.Take(ctx); err != nil {
		return err
	}
	defer k.turn.Give()
	b, err := k.read(ctx)
	if err != nil {
		return err
	}
	for _, t := range b.open() {
		switch t.State {
		case spec.Storing:
			err = k.store(ctx, b, t)
		case spec.Undoing:
			err = k.undo(ctx, b, t)
		}
		if err != nil {
			return err
		}
	}
	return use(b)
}

func (k *Coordinator) read(ctx context.Context) (b *registryState, err error) {
	b = &registryState{entries: map[string]registry.Entry{}}
	for _, prefix := range []string{registry.Sites, registry.Services, spec.DNSProviderKey} {
		entries, err := k.colony.List(ctx, prefix)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			b.entries[e.Key] = e
		}
	}
	b.trials, err = k.journal.load(ctx)
	return b, err
}

// check says what propose would, and changes nothing.
func (k *Coordinator) check(ctx context.Context, r Request) (reply Reply, err error) {
	err = k.with(ctx, func(b *registryState) error {
		d, err := b.draft(&r)
		if err == nil {
			reply = d.Reply
		}
		return err
	})
	return reply, err
}

// propose returns once the change is in the journal.
func (k *Coordinator) propose(ctx context.Context, r Request) (reply Reply, _ error) {
	if !validID.MatchString(r.ID) {
		return reply, invalid("a change needs an ID of letters and digits")
	}
	before, err := k.look(ctx)
	if err != nil {
		return reply, err
	}
	// A write that its caller has given up could be committed after the next round has looked.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), roundDeadline)
	defer cancel()
	defer wait.Wake(k.wake)
	err = k.with(ctx, func(b *registryState) error {
		if b.find(r.ID) != nil {
			return nil
		}
		d, err := b.draft(&r)
		if err != nil {
			return err
		}
		reply = d.Reply
		if len(d.Unresolved) > 0 {
			return nil
		}
		before.noteWell(b, &d.plan)
		d.Patient = r.Trial > 0
		if d.Trial == ServiceTrial && before.neverRan(b, d.Steps[0]) { // going back would mend nothing
			d.Trial = FirstStart
		}
		return k.begin(ctx, b, &r, d)
	})
	return reply, err
}

func (k *Coordinator) begin(ctx context.Context, b *registryState, r *Request, d *draft) error {
	for _, t := range d.ends {
		if err := k.end(ctx, b, t, spec.Kept); err != nil {
			return err
		}
	}
	t := &pendingChange{plan: d.plan}
	t.Change = spec.Change{ID: r.ID, Began: time.Now().UTC(), Pause: r.isPause(), Migration: r.Migration, Upgrade: r.Upgrade}
	for _, s := range t.Steps[:min(len(t.Steps), namedKeys)] {
		t.Keys = append(t.Keys, s.Key)
	}
	t.More = len(t.Steps) - len(t.Keys)
	t.App, t.Release = subjectOf(t.Steps)
	t.Unvisited = r.Unvisited && t.Release != 0 && t.reversible()
	if t.Unvisited && slices.ContainsFunc(t.Steps, step.inCopies) {
		t.Beside = b.served(t.App)
	}
	if len(b.trials) > 0 {
		t.Number = b.trials[0].Number + 1
	}
	return k.journal.begin(ctx, t)
}

// get also keeps a pause from lapsing.
func (k *Coordinator) get(ctx context.Context, id string) (spec.Change, error) {
	e, err := k.journal.Get(ctx, spec.ChangePrefix+id)
	if err == nil && e.Version == 0 {
		err = honeyant.E("", honeyant.NotExist, "", errors.New("the colony no longer knows this change; see: honeyant status"))
	}
	c := decode[spec.Change](e.Value)
	if c.Pause && c.State.Open() {
		k.asked.Store(id, true)
	}
	return c, err
}

// resume ends a pause.
func (k *Coordinator) resume(ctx context.Context, id string) (api.None, error) {
	return api.None{}, k.with(ctx, func(b *registryState) error {
		t := b.find(id)
		if t == nil || !t.Pause || !t.State.Open() {
			return nil
		}
		p, err := k.holder(ctx, id)
		if err != nil {
			return err
		}
		var why []spec.Problem
		switch { // the command of a procedure may be gone, so status tells of a failure
		case p == nil, t.Migration, !p.Undoing:
		case t.Upgrade:
			why = []spec.Problem{{Text: p.Failure, Do: "The database has its old version, and all of its data. Mend that cause, and repeat the upgrade."}}
		default:
			why = []spec.Problem{{Text: p.Failure, Do: cmp.Or(p.Advice, "Nothing was restored. Mend that, and repeat the rollback.")}}
		}
		return k.fail(ctx, b, t, why)
	})
}

// write changes a definition, unless somebody has just done so without the Coordinator.
func (k *Coordinator) write(ctx context.Context, b *registryState, key string, value []byte) error {
	err := k.colony.Swap(ctx, key, b.entries[key].Version, value)
	if err != nil && !errors.Is(err, honeyant.Conflict) {
		return err
	}
	b.entries[key], err = k.colony.Get(ctx, key)
	return err
}

func (k *Coordinator) store(ctx context.Context, b *registryState, t *pendingChange) error {
	for _, s := range b.inOrder(t) {
		if !s.Write || b.entries[s.Key].Version != s.From {
			continue
		}
		if t.Pause && s.isService() || b.movesPort(s, s.After) {
			k.awaitDrain(ctx, b, t)
		}
		err := k.write(ctx, b, s.Key, s.After)
		if errors.Is(err, honeyant.Invalid) { // it is full
			t.Why = []spec.Problem{{Text: "It cannot be stored: " + honeyant.Plain(err) + "."}}
			return k.takeBack(ctx, b, t)
		}
		if err != nil {
			return err
		}
	}
	if pause := b.find(t.Ends); pause != nil && pause.Pause && pause.State.Open() {
		if err := k.journal.set(ctx, pause, spec.Replaced); err != nil {
			return err
		}
	}
	return k.journal.set(ctx, t, spec.Trying)
}

// fail takes a change back, if there is a way back.
func (k *Coordinator) fail(ctx context.Context, b *registryState, t *pendingChange, why []spec.Problem) error {
	t.Why = shorten(why)
	if !t.reversible() {
		return k.end(ctx, b, t, spec.Failed)
	}
	return k.takeBack(ctx, b, t)
}

func (k *Coordinator) takeBack(ctx context.Context, b *registryState, t *pendingChange) error {
	if err := k.journal.set(ctx, t, spec.Undoing); err != nil {
		return err
	}
	return k.undo(ctx, b, t)
}

func (k *Coordinator) undo(ctx context.Context, b *registryState, t *pendingChange) error {
	paused, err := k.pauseAgain(ctx, b, t)
	if err != nil {
		return err
	}
	if paused {
		return k.journal.set(ctx, t, spec.TakenBack)
	}
	steps, _ := b.live(t)
	dropped, others := splitDropped(steps)
	if err := k.putBack(ctx, b, t, append(b.oldNames(t, others), others...)); err != nil {
		return err
	}
	if len(dropped) > 0 {
		k.awaitGates(ctx, t)
	}
	if err := k.putBack(ctx, b, t, dropped); err != nil {
		return err
	}
	if len(t.Why) > 0 {
		k.Log.Warn("took a change back", "of", t.Subject(), "why", t.Why[0].Text)
	}
	return k.journal.set(ctx, t, spec.TakenBack)
}

func (k *Coordinator) putBack(ctx context.Context, b *registryState, t *pendingChange, steps []step) error {
	for _, s := range b.inOrderBack(steps) {
		if !s.reversible() {
			continue
		}
		if b.movesPort(s, s.Before) {
			k.awaitDrain(ctx, b, t)
		}
		if err := k.write(ctx, b, s.Key, s.Before); err != nil {
			return err
		}
	}
	return nil
}

// end leaves the definitions as they are. No earlier change takes back what a person has chosen to
// keep, or what has passed a whole trial.
func (k *Coordinator) end(ctx context.Context, b *registryState, t *pendingChange, state spec.ChangeState) error {
	settles := t.Keep || state == spec.Kept && t.reversible()
	for _, earlier := range b.open() {
		known := len(earlier.Lost)
		for i, s := range earlier.Steps {
			if settles && earlier.Number < t.Number && t.has(s.Key) && !slices.Contains(earlier.Lost, i) {
				earlier.Lost = append(earlier.Lost, i)
			}
		}
		if len(earlier.Lost) == known {
			continue
		}
		if err := k.journal.set(ctx, earlier, earlier.State); err != nil {
			return err
		}
	}
	return k.journal.set(ctx, t, state)
}
