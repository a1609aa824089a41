package alerts

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// play lets the state look every ten seconds; at tells what is found at a time since the beginning.
// It returns what was told, each with its time.
func play(st *State, from, until time.Duration, at func(time.Duration) []Finding) string {
	begin := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var told []string
	for d := from; d < until; d += lookEvery {
		for _, m := range st.step(begin.Add(d), at(d)) {
			text := fmt.Sprintf("%s %v", m.Event, d)
			if m.Event == Over {
				text += fmt.Sprintf(" after %v", m.Until.Sub(m.Since))
			}
			told = append(told, text)
		}
	}
	return strings.Join(told, ", ")
}

// L1: one message when it begins, gets worse, lasts for a day, and is over; what comes and goes is
// told less and less.
func TestEachIsToldOnce(t *testing.T) {
	f := Finding{Key: "node/n3", Title: "down", Over: "up", Repeat: 24 * time.Hour}
	with := func(change func(*Finding)) []Finding {
		g := f
		change(&g)
		return []Finding{g}
	}
	always := func(time.Duration) []Finding { return []Finding{f} }
	for _, tc := range []struct {
		name  string
		until time.Duration
		found func(time.Duration) []Finding
		want  string
	}{
		{"lasts for two days", 50 * time.Hour, always, "begins 0s, lasts 24h0m0s, lasts 48h0m0s"},
		{"held back", time.Hour, func(time.Duration) []Finding { return with(func(g *Finding) { g.Hold = 30 * time.Second }) }, "begins 30s"},
		{"gone before it was told", time.Hour, func(d time.Duration) []Finding {
			if d%time.Minute < 30*time.Second {
				return with(func(g *Finding) { g.Hold = 30 * time.Second })
			}
			return nil
		}, ""},
		{"over", time.Hour, func(d time.Duration) []Finding {
			if d < 10*time.Minute {
				return always(d)
			}
			return nil
		}, "begins 0s, over 11m0s after 10m0s"},
		{"worse, and back", time.Hour, func(d time.Duration) []Finding {
			return with(func(g *Finding) {
				if g.Stage = 1; d%(20*time.Minute) >= 10*time.Minute {
					g.Stage = 2
				}
			})
		}, "begins 0s, worse 10m0s"},
		{"removed by a person", time.Hour, func(d time.Duration) []Finding { return with(func(g *Finding) { g.Drop = d >= 10*time.Minute }) }, "begins 0s"},
		{"unknown", time.Hour, func(d time.Duration) []Finding { return with(func(g *Finding) { g.Keep = d >= 10*time.Minute }) }, "begins 0s"},
		{"unknown while it is held back", 2 * time.Minute, func(d time.Duration) []Finding {
			return with(func(g *Finding) { g.Hold, g.Keep = 30*time.Second, d >= 20*time.Second && d < time.Minute })
		}, "begins 1m30s"},
		// Up for two minutes of every four: 2 minutes are enough for once, then 4 would be needed.
		{"flaps for a day", 24 * time.Hour, func(d time.Duration) []Finding {
			if d%(4*time.Minute) < 2*time.Minute {
				return always(d)
			}
			return nil
		}, "begins 0s, over 3m0s after 2m0s, begins 4m0s"},
		// Up for five minutes more than an hour each time: until that many are not enough.
		{"dies each hour for two days", 48 * time.Hour, func(d time.Duration) []Finding {
			if d%(70*time.Minute) < 5*time.Minute {
				return always(d)
			}
			return nil
		}, "begins 0s, over 6m0s after 5m0s, begins 1h10m0s, over 1h17m0s after 5m0s, begins 2h20m0s, over 2h29m0s after 5m0s, begins 3h30m0s, over 3h43m0s after 5m0s, " +
			"begins 4h40m0s, over 5h1m0s after 5m0s, begins 5h50m0s, over 6h27m0s after 5m0s, begins 7h0m0s, over 8h9m0s after 5m0s, begins 8h10m0s, lasts 32h40m0s"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := play(&State{}, 0, tc.until, tc.found); got != tc.want {
				t.Errorf("told: %s\nwant: %s", got, tc.want)
			}
		})
	}
}

// L2: what a new leader reads makes it go on where the old one was.
func TestANewLeaderGoesOn(t *testing.T) {
	f := Finding{Key: "node/n3", Title: "down", Over: "up", Repeat: 24 * time.Hour}
	old, next := &State{}, &State{}
	always := func(time.Duration) []Finding { return []Finding{f} }
	if got := play(old, 0, time.Hour, always); got != "begins 0s" {
		t.Fatal(got)
	}
	raw, err := json.Marshal(old)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(raw, next); err != nil {
		t.Fatal(err)
	}
	if got := play(next, time.Hour, 25*time.Hour, always); got != "lasts 24h0m0s" {
		t.Error(got)
	}
	if got := play(next, 25*time.Hour, 26*time.Hour, func(time.Duration) []Finding { return nil }); got != "over 25h1m0s after 25h0m0s" {
		t.Error(got)
	}
}

// machine is observed every ten minutes for so long; change sets its counters by the time since the
// beginning.
func watch(st *State, set *Settings, from, until time.Duration, change func(m *Machine, d time.Duration)) Machine {
	begin := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var m Machine
	for d := from; d <= until; d += 10 * time.Minute {
		m = Machine{ID: 1, State: honeyant.NodeUp, Facts: &Facts{Booted: begin, DiskAll: 100e9, DiskLow: 50e9}}
		change(&m, d)
		s := &Snapshot{Now: begin.Add(d), Machines: []Machine{m}}
		st.observe(s, set)
		m = s.Machines[0]
	}
	return m
}

// What follows from a machine's counters over days: across a restart of the machine, of the daemon,
// and a new month.
func TestHabits(t *testing.T) {
	set, hour := &Settings{}, time.Hour
	t.Run("idle but for updates", func(t *testing.T) {
		m := watch(&State{}, set, 0, 80*hour, func(m *Machine, d time.Duration) {
			m.Facts.Busy, m.Facts.Own, m.Facts.Sent = d/60, d/100, int64(d/hour)*10e6 // the daemon's own work is no use
		})
		if m.Habits.Idle != 80*hour {
			t.Errorf("idle for %v", m.Habits.Idle)
		}
	})
	t.Run("an hour's work on the second day", func(t *testing.T) {
		m := watch(&State{}, set, 0, 80*hour, func(m *Machine, d time.Duration) {
			if d > 30*hour {
				m.Facts.Busy = min(d-30*hour, hour)
			}
		})
		if m.Habits.Idle < 48*hour || m.Habits.Idle > 50*hour {
			t.Errorf("idle for %v", m.Habits.Idle)
		}
	})
	t.Run("the daemon is restarted", func(t *testing.T) {
		m := watch(&State{}, set, 0, 80*hour, func(m *Machine, d time.Duration) {
			m.Facts.Busy, m.Facts.Own = d/10, d/10
			if d > 40*hour {
				m.Facts.Own -= 4 * hour
			}
		})
		if m.Habits.Idle != 80*hour {
			t.Errorf("idle for %v", m.Habits.Idle)
		}
	})
	t.Run("traffic of a month", func(t *testing.T) {
		st := &State{}
		sends := func(m *Machine, d time.Duration) {
			m.Facts.Sent = 7e9 + int64(d/hour)*1e9 // 7 GB before anybody counted
			if d > 100*hour {                      // started anew
				m.Facts.Booted = m.Facts.Booted.Add(100 * hour)
				m.Facts.Sent = int64((d-100*hour)/hour) * 1e9
			}
		}
		if m := watch(st, set, 0, 200*hour, sends); m.Habits.Sent != 200e9 {
			t.Errorf("%d bytes sent", m.Habits.Sent)
		}
		if m := watch(st, set, 200*hour, 745*hour, sends); m.Habits.Sent > 2e9 {
			t.Errorf("%d bytes sent in an hour of January", m.Habits.Sent)
		}
	})
	t.Run("down when a month begins", func(t *testing.T) {
		m := watch(&State{}, set, 700*hour, 750*hour, func(m *Machine, d time.Duration) {
			if m.Facts.Sent = int64(d/hour) * 1e9; d > 740*hour {
				m.State, m.Facts = honeyant.NodeDown, nil
			}
		})
		if m.Habits.Sent != 0 {
			t.Errorf("%d bytes sent in January", m.Habits.Sent)
		}
	})
	t.Run("pace of a disk", func(t *testing.T) {
		m := watch(&State{}, set, 0, 100*hour, func(m *Machine, d time.Duration) {
			m.Facts.DiskLow = 90e9 - int64(d.Seconds()*1e5)
		})
		at, ok := m.Habits.Disk.full(time.Time{})
		left := at.Sub(time.Time{})
		if want := 150 * hour; !ok || (left-want).Abs() > hour || m.Habits.Disk.Watched < slopeStep {
			t.Errorf("full in %v, %+v", left, m.Habits.Disk)
		}
	})
	t.Run("throttled", func(t *testing.T) {
		m := watch(&State{}, set, 0, hour, func(m *Machine, d time.Duration) { m.Facts.Busy, m.Facts.Stolen = d/4, d*3/4 })
		if m.Habits.Stolen != 0.75 {
			t.Errorf("%v stolen", m.Habits.Stolen)
		}
	})
	t.Run("throttled, with hardly anything to do", func(t *testing.T) {
		m := watch(&State{}, set, 0, hour, func(m *Machine, d time.Duration) { m.Facts.Busy, m.Facts.Stolen = d/100, d/50 })
		if m.Habits.Stolen != 0 {
			t.Errorf("%v stolen", m.Habits.Stolen)
		}
	})
}

// A machine that was removed has cost something until then; one that is down costs what it did.
func TestCostOfMachinesThatAreAway(t *testing.T) {
	st, set := &State{}, &Settings{}
	begin := time.Date(2026, 12, 11, 0, 0, 0, 0, time.UTC)
	plan := Plan{Name: "a/b"}
	plan.Monthly.Amount, plan.Monthly.Currency = 31, "USD"
	look := func(days int, machines ...Machine) Bill {
		s := &Snapshot{Now: begin.AddDate(0, 0, days), Machines: machines}
		st.observe(s, set)
		return BillOf(s, set, "USD")
	}
	one, two := Machine{ID: 1, Facts: &Facts{Booted: begin}, Plan: plan}, Machine{ID: 2, Facts: &Facts{Booted: begin}, Plan: plan}
	if b := look(0, one, two); b.Expected.Amount != 42 {
		t.Errorf("%+v", b)
	}
	if b := look(5, one, Machine{ID: 2, State: honeyant.NodeDown}); b.Expected.Amount != 42 || b.Spent.Amount != 10 {
		t.Errorf("%+v", b)
	}
	if b := look(10, one); b.Expected.Amount != 31 || b.Spent.Amount != 20 || b.Monthly.Amount != 31 {
		t.Errorf("%+v", b)
	}
	if b := look(25, one); b.Expected.Amount != 31 || len(b.Each) != 1 {
		t.Errorf("in January: %+v", b)
	}
}

func TestAMachineThatWasBackIsDownSinceItsSecondStop(t *testing.T) {
	var st State
	var w Watcher
	began := time.Now()
	snapshot := &Snapshot{Now: began, Machines: []Machine{{ID: 2, State: honeyant.NodeDown}}}
	down := []Finding{{Key: "node/n2"}}
	for i, look := range []struct {
		found []Finding
		since time.Time
	}{{down, began}, {nil, time.Time{}}, {down, began.Add(2 * time.Second)}, {down, began.Add(2 * time.Second)}} {
		st.step(began.Add(time.Duration(i)*time.Second), look.found)
		w.seen.Store(&seen{snapshot: snapshot, settings: &Settings{}, alerts: st.Alerts})
		found := w.Now(snapshot)
		f := found[slices.IndexFunc(found, func(f Finding) bool { return f.Key == "node/n2" })]
		if !f.Since.Equal(look.since) {
			t.Errorf("look %d: down since %v, not %v", i, f.Since, look.since)
		}
	}
}
