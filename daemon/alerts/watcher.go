package alerts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// The settings of the metadata in which all of it is; doc/guides/alerts.md has what is in which.
const (
	settingWhat  = "alerts"
	settingWays  = meta.SettingSecret + "alerts"
	settingState = "alerts.state"
)

// JobName is what the Watcher is called among the leader's background jobs.
const JobName = "alerts"

// Options of a Watcher.
type Options struct {
	Meta meta.Doer                                    // the local leader
	Look func(ctx context.Context) (*Snapshot, error) // what the colony is like now
	Log  *slog.Logger
	Told func(context.Context, []Message) // optional; gets each restart and each new message
}

// Watcher looks after the colony while this node leads it. Job is to be run; the other methods are
// safe for concurrent use.
type Watcher struct {
	o Options

	// Of the job's own goroutine.
	state *State // nil: to be read
	raw   []byte // of the state, as it is in the metadata
	ping  Post
	ways  *Ways           // of the last step; nil: this is the first
	busy  map[string]bool // ways on which something is going out
	ended chan delivery

	seen     atomic.Pointer[seen]
	looked   chan struct{} // closed once seen is set
	tested   sync.Map      // by way: when a test arrived
	changing syncx.Turn    // one change of settings after another
}

// NewWatcher is for one leadership.
func NewWatcher(o Options) *Watcher {
	return &Watcher{o: o, looked: make(chan struct{}), changing: syncx.New(1), busy: map[string]bool{}, ended: make(chan delivery, len(WayNames()))}
}

const (
	lookEvery = 10 * time.Second
	lookSoon  = time.Second
	pingEvery = time.Minute
	// saveEvery is how much of what was seen of the machines a new leader may lack; alerts and
	// messages are kept at once.
	saveEvery = 10 * time.Minute
)

// Job looks, tells and delivers.
func (w *Watcher) Job() worker.Job {
	return worker.Job{Name: JobName, Every: lookEvery, MaxBackoff: lookEvery, Run: func(ctx context.Context, _ *worker.Pace) (bool, error) {
		err := w.step(ctx)
		if err != nil || !w.awaitsMount() {
			return false, err
		}
		return true, wait.For(ctx, lookSoon)
	}}
}

// awaitsMount reports whether a mount has just been missed. It has probably waited for this leader,
// and `status` repeats the last look.
func (w *Watcher) awaitsMount() bool {
	for key := range w.state.pending {
		if strings.HasPrefix(key, mountKey) {
			return true
		}
	}
	return false
}

func (w *Watcher) step(ctx context.Context) error {
	set, ways, err := w.Settings(ctx)
	if err != nil {
		return err
	}
	if w.state == nil {
		if err := w.load(ctx); err != nil {
			return err
		}
	}
	snap, err := w.o.Look(ctx)
	if err != nil {
		return err
	}
	st, before := w.state, w.state.standing()
	restarts := st.restarts(snap)
	st.observe(snap, set)
	told := st.step(snap.Now, Judge(snap, set, before))
	told = append(told, st.pastOutage(snap.Now)...)
	removals := w.dueRemovals(ctx, snap.Now)
	if len(removals) > 0 {
		told = append(told, safeguardMessage(snap.Now, removals))
	}
	st.post(told, ways.names())
	told = append(told, restarts...) // only for the log and the record
	if len(told) > 0 || !slices.Equal(before, st.standing()) || snap.Now.Sub(st.Saved) >= saveEvery {
		st.Saved = snap.Now
		if err := w.save(ctx); err != nil {
			return err
		}
	}
	for i := range told {
		w.log(&told[i])
	}
	if len(told) > 0 && w.o.Told != nil {
		defer w.o.Told(ctx, told)
	}
	if err := ForgetRemovals(ctx, w.o.Meta, removals); err != nil {
		return err
	}
	w.publish(snap, set, ways)
	if w.deliver(ctx, ways) {
		if err := w.save(ctx); err != nil {
			return err
		}
		w.publish(snap, set, ways)
	}
	return nil
}

func (w *Watcher) log(m *Message) {
	level := slog.LevelWarn
	if m.Event == Over || m.Level == Notice {
		level = slog.LevelInfo
	}
	about := []any{"event", m.Event, "alert", m.Key}
	if m.Cause != "" {
		about = append(about, "cause", m.Cause, "do", m.Do)
	}
	w.o.Log.Log(context.Background(), level, "alert: "+m.headline(), about...)
}

// load reads what the last leader left. What cannot be read is begun anew: better told twice than
// never.
func (w *Watcher) load(ctx context.Context) error {
	r, err := meta.Do(ctx, w.o.Meta, &meta.GetSetting{Name: settingState})
	if err != nil {
		return err
	}
	st := &State{}
	if len(r.Value) > 0 {
		if err := json.Unmarshal(r.Value, st); err != nil {
			w.o.Log.Error("cannot read the saved alert state; resetting it", "error", err)
			st = &State{}
		}
	}
	for i := range st.Alerts {
		st.Alerts[i].Gone = time.Time{} // the last leader may have found it again since it wrote that
	}
	w.state, w.raw = st, r.Value
	return nil
}

// save keeps the state if it is still this Watcher's; if not, it is read again. One that no setting
// can hold stays in memory, so that the alerts still go out.
func (w *Watcher) save(ctx context.Context) error {
	for {
		raw, err := json.Marshal(w.state)
		if len(raw) > limit.MaxSetting && w.state.shrink() {
			continue
		}
		if err != nil || len(raw) > limit.MaxSetting {
			w.o.Log.Error("cannot save the alert state; the next leader may repeat alerts", "bytes", len(raw), "error", err)
			return nil
		}
		if bytes.Equal(raw, w.raw) {
			return nil
		}
		if _, err := meta.Do(ctx, w.o.Meta, &meta.PutSetting{Name: settingState, Value: raw, Compare: true, Expect: w.raw}); err != nil {
			w.state = nil
			return err
		}
		w.raw = raw
		return nil
	}
}

// shrink lets go what is missed least.
func (st *State) shrink() bool {
	switch {
	case len(st.Told) > 0:
		st.Told = nil
	case len(st.Out) > 1:
		st.Out = slices.Delete(st.Out, 0, len(st.Out)/2)
	default:
		return false
	}
	return true
}

// Settings reads what is to be told, and where.
func (w *Watcher) Settings(ctx context.Context) (*Settings, Ways, error) {
	return readSettings(ctx, w.o.Meta)
}

func readSettings(ctx context.Context, from meta.Doer) (*Settings, Ways, error) {
	set, ways := &Settings{}, Ways{}
	for _, s := range []struct {
		name string
		into any
	}{{settingWhat, set}, {settingWays, &ways}} {
		r, err := meta.Do(ctx, from, &meta.GetSetting{Name: s.name})
		if err != nil {
			return nil, ways, err
		}
		if len(r.Value) == 0 {
			continue
		}
		if err := json.Unmarshal(r.Value, s.into); err != nil {
			return nil, ways, honeyant.E("alerts.Settings", honeyant.Corrupt, s.name, err)
		}
	}
	return set, ways, nil
}

// Change changes the settings.
func (w *Watcher) Change(ctx context.Context, change func(*Settings, *Ways) error) error {
	if err := w.changing.Take(ctx); err != nil {
		return err
	}
	defer w.changing.Give()
	set, ways, err := w.Settings(ctx)
	if err != nil {
		return err
	}
	if err := change(set, &ways); err != nil {
		return err
	}
	set.Reminders = slices.DeleteFunc(set.Reminders, func(r Reminder) bool { return time.Since(r.At) > day })
	for _, s := range []struct {
		name string
		from any
	}{{settingWhat, set}, {settingWays, ways}} {
		raw, err := json.Marshal(s.from)
		if err != nil {
			return honeyant.E("alerts.Change", honeyant.Internal, s.name, err)
		}
		if len(raw) > limit.MaxSetting {
			return honeyant.E("alerts.Change", honeyant.TooLarge, s.name, errors.New("the alert settings are too large; remove some reminders first"))
		}
		if _, err := meta.Do(ctx, w.o.Meta, &meta.PutSetting{Name: s.name, Value: raw}); err != nil {
			return err
		}
	}
	return nil
}
