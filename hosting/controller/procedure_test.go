package controller

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// exchange is a procedure that replaces two halves of the shop's data. Each takes longer than a
// pause lasts by itself. The facts say which step fails.
type exchange struct {
	*colony
	halves [2]string
}

func (e *exchange) set(half int, to string) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		if err := wait.For(ctx, 2*pauseLease); err != nil {
			return err
		}
		e.locked(func() {
			if e.entry("services/apps/shop").Version != 0 {
				e.Error("the data change under a running service")
			}
			e.halves[half] = to
			if to == "old" && e.facts[[]string{"first", "second"}[half]+" fails"] {
				e.halves[half], err = "broken", errors.New("the colony is full")
			}
		})
		return err
	}
}

func (e *exchange) script(c *Client, p *Procedure) ([]Step, error) {
	pause, start := shopPause, shopService(2, "good")
	pause.ID = p.PauseID()
	start.ID, start.Ends, start.Keep = p.ID, pause.ID, true
	return []Step{
		{
			Do:   func(ctx context.Context) error { return c.Pause(ctx, pause) },
			Undo: func(ctx context.Context) error { return c.EndPause(ctx, pause.ID) },
		},
		{Do: e.set(0, "old"), Undo: e.set(0, "present")},
		{Do: e.set(1, "old"), Final: true},
		{Do: func(ctx context.Context) (err error) {
			p.Change, err = c.Try(ctx, start)
			return err
		}},
	}, nil
}

func playExchange(t *testing.T, test func(*exchange)) {
	mount := t.TempDir()
	play(t, func(c *colony) {
		c.mount = mount
		c.works(shopService(1, "good"))
		time.Sleep(2 * Watch)
		e := &exchange{colony: c, halves: [2]string{"present", "present"}}
		c.locked(func() {
			c.afterWrite = func() {
				service := decode[spec.Service](c.entry("services/apps/shop").Value)
				want := map[int]string{1: "present", 2: "old"}[service.Release.Number]
				if want != "" && e.halves != [2]string{want, want} {
					c.Errorf("release %d starts on %q", service.Release.Number, e.halves)
				}
			}
		})
		test(e)
	})
}

// addMember returns a machine's way to die.
func (e *exchange) addMember() (kill func()) {
	ctx, kill := context.WithCancel(e.Context())
	m := &Member{Colony: e.store}
	e.locked(func() { m.Log = e.leader.Log }) // an election may replace the leader
	m.Allowed = func() (spec.AllowedRoles, <-chan struct{}) { return spec.AllowedRoles{Sites: true}, nil }
	m.Resume = func(ctx context.Context, dir string) error {
		return e.client().Resume(ctx, dir, map[string]Script{"exchange": e.script})
	}
	go m.Run(ctx)
	return kill
}

// perform is a command that dies after some time.
func (e *exchange) perform(life time.Duration) error {
	ctx, cancel := context.WithTimeout(e.Context(), life)
	defer cancel()
	return e.client().Perform(ctx, NewProcedure("exchange", "/apps/shop", nil), e.script, func(string) {})
}

func TestAProcedureEndsWhoeverDies(t *testing.T) {
	for n := range 22 {
		for _, fails := range []bool{false, true} {
			playExchange(t, func(e *exchange) {
				e.colony.set("first fails", fails)
				e.locked(func() { e.diesAt = e.writes + n + 1 })
				time.AfterFunc(time.Duration(n*n)*time.Second/3, e.addMember())
				_ = e.perform(3 * time.Second) // it is interrupted
				time.Sleep(5 * time.Minute)
				e.addMember()
				time.Sleep(5 * time.Minute)
				e.runsRelease(map[bool]int{false: 2, true: 1}[fails])
				if p, _ := OpenProcedure(e.Context(), e.store.Call, "/apps/shop"); p != nil {
					e.Errorf("it has not ended: %+v", p)
				}
			})
		}
	}
}

func TestAProcedureNeedsNoMemberAndNoRecord(t *testing.T) {
	for _, store := range []bool{false, true} {
		playExchange(t, func(e *exchange) {
			perform := func() error {
				return e.client().perform(e.Context(), NewProcedure("exchange", "/apps/shop", nil), e.script, func(string) {}, store)
			}
			e.colony.set("first fails", true)
			if err := perform(); err == nil || errors.Is(err, ErrStuck) {
				e.Errorf("stored %t: %v", store, err)
			}
			e.runsRelease(1)
			e.colony.set("first fails", false)
			if err := perform(); err != nil {
				e.Errorf("stored %t: %v", store, err)
			}
			e.runsRelease(2)
			if left := e.list(procedurePrefix); len(left) > 0 {
				e.Errorf("stored %t: %d records are left", store, len(left))
			}
		})
	}
}

func TestOnlyAFailedUpgradeLeavesAComplaint(t *testing.T) {
	for _, failure := range []error{nil, errors.New("the colony is full")} {
		playExchange(t, func(e *exchange) {
			script := func(c *Client, p *Procedure) ([]Step, error) {
				pause := shopPause
				pause.ID, pause.Upgrade = p.PauseID(), true
				resume := func(ctx context.Context) error { return c.EndPause(ctx, pause.ID) }
				return []Step{
					{Do: func(ctx context.Context) error { return c.Pause(ctx, pause) }, Undo: resume},
					{Do: func(context.Context) error { return failure }},
					{Do: resume, Final: true},
				}, nil
			}
			p := NewProcedure("upgrade", "/apps/shop", nil)
			if err := e.client().Perform(e.Context(), p, script, func(string) {}); (err == nil) != (failure == nil) {
				e.Fatal(err)
			}
			e.runsRelease(1)
			pause := decode[spec.Change](e.entry(spec.ChangePrefix + p.PauseID()).Value)
			complains := len(pause.Why) > 0
			if pause.Purpose() != "an upgrade" || complains != (failure != nil) || complains && !strings.Contains(pause.Why[0].Do, "repeat the upgrade") {
				e.Errorf("after the failure %v: %+v", failure, pause)
			}
		})
	}
}

func TestNoProcedureLeadsOutOfTheColony(t *testing.T) {
	play(t, func(c *colony) {
		for _, p := range []Procedure{{ID: "a", Dir: "/../other"}, {ID: "a/../../b", Dir: "/www"}} {
			if err := p.save(c.Context(), c.store.Call); err != nil {
				c.Fatal(err)
			}
			if open, _ := OpenProcedure(c.Context(), c.store.Call, p.Dir); open != nil {
				c.Errorf("a member would carry out %+v", p)
			}
		}
	})
}

func TestAStuckProcedureStartsNothing(t *testing.T) {
	for _, mended := range []bool{false, true} {
		playExchange(t, func(e *exchange) {
			e.addMember()
			e.colony.set("second fails", true)
			if err := e.perform(time.Hour); !errors.Is(err, ErrStuck) {
				e.Fatal(err)
			}
			if err := e.perform(time.Hour); err == nil || !strings.Contains(err.Error(), "under way") {
				e.Errorf("a second one: %v", err)
			}
			time.Sleep(10 * time.Minute)
			p, _ := OpenProcedure(e.Context(), e.store.Call, "/apps/shop")
			pause := decode[spec.Change](e.entry(spec.ChangePrefix + p.PauseID()).Value)
			if !pause.State.Open() || !strings.Contains(Explain(pause), "the colony is full") {
				e.Errorf("its pause: %+v", pause)
			}
			if mended {
				e.colony.set("second fails", false)
				time.Sleep(2 * longestRetry)
				e.runsRelease(2)
				return
			}
			abandoned, err := e.client().Abandon(e.Context(), p, shopPause.Keys(), func(context.Context) error { return nil })
			if !abandoned || err != nil {
				e.Fatal(abandoned, err)
			}
			e.settles("")
		})
	}
}
