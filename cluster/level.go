package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// LevelState tells how far a colony is on its way to the next level of formats (rule 34).
type LevelState struct {
	Level wire.Level    // in force: what all members write
	Next  wire.Level    // what all members know; Level while any of them has not said what it knows
	Held  bool          // somebody wants to keep the way back to older programs: SettingHold
	In    time.Duration // until Next comes into force if nothing changes any more
	Waits []LevelWait   // members that keep a level back which others know
}

// LevelWait is a member that the next level waits for.
type LevelWait struct {
	Node    honeyant.NodeID
	Name    string
	Version string     // of its program, as it said last; "": it was not heard under this leader
	Knows   wire.Level // 0: not heard
}

// SettingHold is set while the level must not rise.
const SettingHold = "upgrade.hold"

// Levels returns how far the colony is on its way to the next level. NotLeader: ask the leader.
func (t *Tracker) Levels(ctx context.Context) (LevelState, error) {
	s, ok := t.levels(time.Now())
	if !ok {
		return s, honeyant.E("cluster.Levels", honeyant.NotLeader, t.o.Self.String(), nil)
	}
	held, err := t.held(ctx)
	s.Held = held
	return s, err
}

// levels is Levels without what is in the settings. A machine that is down or out comes back with
// the program that it had, so it counts with what it said last; a new leader has to hear it first.
// A laptop that is off does not count: if it comes back too old, only it is refused.
func (t *Tracker) levels(now time.Time) (s LevelState, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.published
	if t.epoch == 0 || m == nil {
		return s, false
	}
	s.Level = wire.LevelOf(m)
	all, newest := wire.Newest, s.Level
	var members []LevelWait
	for _, n := range m.Nodes {
		if n.State == honeyant.NodeRemoved || isOff(m, n) {
			continue
		}
		one := LevelWait{Node: n.ID, Name: n.Name}
		if h := t.nodes[n.ID]; h != nil && h.spoke {
			one.Version, one.Knows = h.last.Report.Version, wire.Level(h.last.Report.Feature)
			if !h.down && now.Sub(h.at) > t.o.DownAfter/2 { // it may be starting again, with another program
				t.unrest = now
			}
		}
		all, newest = min(all, one.Knows), max(newest, one.Knows)
		members = append(members, one)
	}
	s.Next = max(s.Level, all)
	s.Waits = slices.DeleteFunc(members, func(one LevelWait) bool { return one.Knows >= newest })
	if !t.hurry {
		s.In = max(0, t.o.Calm-now.Sub(t.unrest))
	}
	return s, true
}

// isOff reports whether a node is a laptop that is not up.
func isOff(m *honeyant.Map, n honeyant.Node) bool { return n.State != honeyant.NodeUp && m.IsLaptop(n) }

// SkipCalm lets this leader bring the next level into force as soon as all members know it: a
// person does not want to wait.
func (t *Tracker) SkipCalm() {
	t.mu.Lock()
	t.hurry = true
	t.mu.Unlock()
	wait.Wake(t.wake)
}

func (t *Tracker) held(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	r, err := meta.Do(ctx, t.o.Doer, &meta.GetSetting{Name: SettingHold})
	if err != nil {
		return false, err
	}
	return len(r.Value) > 0, nil
}

// raise brings the next level into force when all members know it and nothing has changed for a
// while.
func (t *Tracker) raise() {
	s, ok := t.levels(time.Now())
	if !ok || s.Next <= s.Level || s.In > 0 {
		return
	}
	if held, err := t.held(t.ctx); held || err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, commitWait)
	defer cancel()
	if _, err := t.o.Doer.Do(ctx, meta.RaiseLevel(s.Next)); err != nil { // the next look tries again
		t.o.Log.Warn("level not raised", "level", s.Next, "error", err)
		return
	}
	t.o.Log.Info("all machines know newer formats: they are used from now on, and older programs cannot come back", "level", s.Next)
	wait.Wake(t.wake)
}

// errOutdated is what an older program is told. It prints what it gets, so this says what to do.
var errOutdated = errors.New("this machine's honeyant is older than the formats that the colony uses; install the version that the other machines run")

// outdated refuses a member whose program does not know the formats in force: it would misread what
// it gets.
func (t *Tracker) outdated(node honeyant.NodeID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.nodes[node]
	if h == nil || t.published == nil {
		return nil
	}
	if n, _ := t.published.Node(node); !h.spoke && !h.outdated && isOff(t.published, n) { // the level may have risen without it
		return honeyant.E("cluster.Level", honeyant.Unavailable, node.String(), errors.New("the leader has not heard this machine's version yet"))
	}
	return t.tooOld(node, &h.last.Report)
}

func (t *Tracker) tooOld(node honeyant.NodeID, r *Report) error {
	if r.Feature == 0 || wire.Level(r.Feature) >= wire.LevelOf(t.published) { // 0: not heard
		return nil
	}
	return honeyant.E("cluster.Level", honeyant.Unsupported, node.String(), errOutdated)
}

// turnAway refuses a heartbeat of a program that is too old, and keeps what it tells, so that
// status can show it.
func (t *Tracker) turnAway(node honeyant.NodeID, b *beat) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.published == nil {
		return nil
	}
	err := t.tooOld(node, &b.Report)
	if h := t.nodes[node]; err != nil && h != nil {
		if !h.outdated || changedProgram(&h.last.Report, &b.Report) {
			t.o.Log.Error("a machine's program is too old for the colony: install the version of the others there", "node", node, "version", b.Report.Version)
		}
		h.outdated, h.last.Report = true, b.Report
	}
	return err
}

// changedProgram reports whether a heartbeat comes from another start of the program than the one
// before.
func changedProgram(old, now *Report) bool {
	return old.Version != now.Version || old.Feature != now.Feature || now.UptimeSecs < old.UptimeSecs
}

// Level is that of the colony's formats, as far as this node knows.
func (a *Agent) Level() wire.Level { return wire.LevelOf(a.Map()) }
