package agent

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func simulate(t *testing.T, schedule string, story func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { story(t, newWorld(t, schedule)) })
}

func (w *world) each(change func(*machine)) {
	w.with(func() {
		for _, m := range w.machines {
			change(m)
		}
	})
}

func (w *world) wantTrouble(s spec.JobStatus, text string) {
	w.t.Helper()
	if r := s.Trouble(); (r == nil) != (text == "") || r != nil && !strings.Contains(r.Why.Text, text) {
		w.t.Fatalf("its trouble is %+v, want %q", r, text)
	}
}

func TestAGoodRunEndsTheTroubleOfAFailedOne(t *testing.T) {
	simulate(t, "*/20 * * * *", func(t *testing.T, w *world) {
		w.until("30m")
		w.with(func() { w.code = 3 })
		w.until("50m")
		w.wantTrouble(w.want("00:20 00:40", "ok failed"), "exited with code 3")
		w.with(func() { w.code = 0 })
		w.until("1h10s")
		w.wantTrouble(w.want("00:20 00:40 01:00", "ok failed ok"), "")
	})
}

func TestAJobThatIsOffNeitherRunsNorMissesARun(t *testing.T) {
	simulate(t, "*/20 * * * *", func(t *testing.T, w *world) {
		w.must(spec.SwitchJobs(t.Context(), w.person, theJob.App, true))
		w.until("45m")
		w.wantTrouble(w.want("", ""), "")
		w.must(spec.SwitchJobs(t.Context(), w.person, theJob.App, false))
		w.until("1h10s")
		w.wantTrouble(w.want("01:00", "ok"), "")
	})
}

func TestARunIsLostWithItsMachineAndNotRepeated(t *testing.T) {
	for name, fault := range map[string]func(*machine){
		"dies":    (*machine).die,
		"cut off": func(m *machine) { m.with(func() { m.cut = true }) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, "*/5 * * * *", func(t *testing.T, w *world) {
				w.with(func() { w.length = time.Hour })
				w.until("9m58s")
				fault(w.runner())
				w.with(func() { w.length = time.Second })
				w.until("10m50s")
				w.want("00:05", "")
				w.until("11m30s")
				s := w.want("00:05 00:10", "lost ok")
				if s.Past[0].Node == s.Past[1].Node {
					t.Errorf("both ran on %s", s.Past[0].Node)
				}
			})
		})
	}
}

func TestARunOutlastsAnElectionButNotAnOutage(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.with(func() { w.length = 10 * time.Minute })
		away := func(from, to string) {
			w.until(from)
			w.each(func(m *machine) { m.cut = true })
			w.until(to)
			w.each(func(m *machine) { m.cut = false })
		}
		away("59m50s", "1h0m10s")
		away("1h5m", "1h5m12s")
		away("2h5m", "2h5m40s")
		w.until("2h6m")
		w.wantTrouble(w.want("01:00 02:00", "ok lost"), "lost touch")
	})
}

func TestALongRunMakesTheNextOnesWaitOrMiss(t *testing.T) {
	simulate(t, "* * * * *", func(t *testing.T, w *world) {
		w.with(func() { w.length = 150 * time.Second })
		w.until("2m30s")
		w.want("00:01", "")
		w.with(func() { w.length = time.Second })
		w.until("3m10s")
		w.wantTrouble(w.want("00:01", "missed"), "had not ended")
		w.until("3m50s")
		w.wantTrouble(w.want("00:01 00:03", "ok missed ok"), "")
	})
}

func TestAMissedRunShowsWithoutAnyMachine(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		for _, m := range w.machines {
			m.die()
		}
		w.until("1h9m")
		w.want("", "")
		w.until("3h11m")
		w.wantTrouble(w.want("", "missed"), "No machine")
		w.until("4h5m")
		w.machines[0].boot()
		w.until("4h6m")
		w.want("04:00", "missed ok")
	})
}

func TestAJobWaitsForAMachineThatIsReady(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.each(func(m *machine) { m.lack = "there is no program php" })
		w.until("1h11m")
		w.wantTrouble(w.want("", "missed"), "no program php")
		w.with(func() { w.machines[1].lack, w.machines[1].denies = "", true })
		w.until("2h5m")
		w.with(func() { w.machines[2].lack = "" })
		w.until("2h6m")
		if s := w.want("02:00", "missed ok"); s.Past[0].Machine != "n3" {
			t.Errorf("it ran on %s", s.Past[0].Machine)
		}
	})
}

func TestAJobFollowsItsService(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.put("services/apps/shop", spec.Service{Path: "/apps/shop", Release: theRelease})
		w.with(func() { w.length = 20 * time.Minute })
		w.until("1h2m")
		w.want("", "")
		w.with(func() { w.owner = 2 })
		w.until("1h3m")
		if m := w.runner(); m.id != 2 {
			t.Fatalf("it runs on %s", m.id)
		}
		w.with(func() { w.owner = 3 })
		w.until("1h4m")
		w.wantTrouble(w.want("01:00", "failed"), "moved away from n2")
	})
}

func TestARestoreStopsARunAndHoldsTheNext(t *testing.T) {
	paused := theRelease
	paused.Paused = true
	for _, site := range []spec.Site{{Release: paused}, {Release: theRelease, Follow: "/apps/shop:80"}} {
		simulate(t, "*/5 * * * *", func(t *testing.T, w *world) {
			w.with(func() { w.length = time.Hour })
			w.until("9m")
			w.with(func() { w.length = time.Second })
			w.put("sites/shop", site)
			w.until("12m")
			w.wantTrouble(w.want("00:05", "stopped"), "")
			w.put("sites/shop", spec.Site{Release: theRelease})
			w.until("13m")
			w.want("00:05 00:10", "stopped ok")
		})
	}
}

func TestTheJobsOfARemovedApplicationRest(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.must(w.person.Put(t.Context(), "sites/shop", nil))
		w.until("2h30m")
		if s := w.want("", ""); !s.Rests {
			t.Error("it does not rest")
		}
		w.put("sites/shop", spec.Site{Release: theRelease})
		w.want("", "")
		w.until("3h1m")
		w.want("03:00", "ok")
	})
}

func TestANewJobWaitsForTheRunOfARemovedOne(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.with(func() { w.length = time.Hour })
		w.until("1h1m")
		w.with(func() { w.length = time.Second })
		w.must(spec.RemoveJob(t.Context(), w.person, theJob))
		w.must(spec.AddJob(t.Context(), w.person, spec.Job{JobID: theJob, Schedule: "* * * * *", Command: []string{"true"}}))
		w.until("1h2m30s")
		w.want("01:00 01:02", "stopped ok")
		w.with(func() { w.length = time.Hour })
		w.until("1h3m30s")
		w.must(spec.RemoveJob(t.Context(), w.person, theJob))
		w.until("1h4m")
		if left, err := w.person.List(t.Context(), "locks/"); len(left) > 0 || err != nil {
			t.Errorf("left: %v, %v", left, err)
		}
	})
}

func TestAJobThatIsRemovedBeforeItsClaimDoesNotStart(t *testing.T) {
	simulate(t, "@hourly", func(t *testing.T, w *world) {
		w.with(func() { w.preparing = func() { time.Sleep(10 * time.Second) } })
		w.until("1h5s")
		w.must(spec.RemoveJob(t.Context(), w.person, theJob))
		w.until("1h5m")
		left, err := w.person.List(t.Context(), "locks/")
		w.with(func() {
			if len(w.starts)+len(left) > 0 || err != nil {
				t.Errorf("started %v, and left %v: %v", w.starts, left, err)
			}
		})
	})
}

func TestAJobThatIsPausedBeforeItsClaimDoesNotStart(t *testing.T) {
	paused := theRelease
	paused.Paused = true
	for key, record := range map[string]any{
		"sites/shop":                    spec.Site{Name: "shop", Release: paused},
		spec.ProcedureKey("/apps/shop"): map[string]string{"kind": spec.MigrationKind},
	} {
		simulate(t, "@hourly", func(t *testing.T, w *world) {
			w.with(func() { w.preparing = func() { time.Sleep(10 * time.Second) } })
			w.until("1h5s")
			w.put(key, record)
			w.until("1h5m")
			w.want("", "stopped")
		})
	}
}

func TestOnlyTheLeadersClockCounts(t *testing.T) {
	simulate(t, "*/5 * * * *", func(t *testing.T, w *world) {
		skew := func(d time.Duration) { w.with(func() { w.skew = d }) }
		skew(4 * time.Minute)
		w.until("2m")
		w.want("00:05", "ok")
		skew(-3 * time.Minute) // another leader
		w.until("12m50s")
		w.want("00:05", "ok")
		w.until("13m30s")
		skew(365*24*time.Hour + 7*time.Hour)
		w.until("14m30s")
		w.want("00:05 00:10 07:10", "ok ok missed ok")
		skew(0)
		w.until("15m30s")
		w.want("00:05 00:10 07:10 00:15", "ok ok missed ok ok")
	})
}

func TestAPersonsRun(t *testing.T) {
	simulate(t, "@daily", func(t *testing.T, w *world) {
		ask := func() (spec.JobRun, error) {
			return spec.AskForRun(t.Context(), w.person, theJob, func(string) {})
		}
		w.each(func(m *machine) { m.lack = "there is no program php" })
		if _, err := ask(); err == nil || !strings.Contains(err.Error(), "no program php") {
			t.Fatal(err)
		}
		w.each(func(m *machine) { m.lack = "" })
		w.until("5m")
		w.want("", "")
		w.with(func() { w.length, w.code = 3*time.Minute, 7 })
		w.all.Go(func() {
			time.Sleep(time.Minute)
			if _, err := ask(); err == nil || !strings.Contains(err.Error(), "runs already") {
				t.Error(err)
			}
		})
		if r, err := ask(); err != nil || r.Result != spec.RunFailed || r.Code != 7 {
			t.Fatal(r, err)
		}
		w.want("asked", "failed")
	})
}

func TestAColonyWithoutJobsIsQuiet(t *testing.T) {
	simulate(t, "", func(t *testing.T, w *world) {
		w.until("1h")
		w.with(func() {
			if w.calls > 3*14 {
				t.Errorf("%d calls in an hour", w.calls)
			}
		})
	})
}

// The rig reports two runs at a time.
func TestNoFaultMakesARunDouble(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, "* * * * *", func(t *testing.T, w *world) {
				chance := rand.New(rand.NewPCG(seed, 0))
				for range 120 {
					time.Sleep(time.Duration(chance.Int64N(int64(40 * time.Second))))
					m := w.machines[chance.IntN(3)]
					w.with(func() {
						w.length = time.Duration(chance.Int64N(int64(3 * time.Minute)))
						w.skew = time.Duration(chance.Int64N(int64(2 * time.Minute)))
						m.cut, m.deaf = chance.IntN(4) == 0, chance.IntN(5) == 0
					})
					if chance.IntN(10) == 0 {
						m.die()
						time.Sleep(time.Second)
						m.boot()
					}
				}
				w.with(func() {
					if !slices.IsSorted(w.starts) || len(slices.Compact(slices.Clone(w.starts))) != len(w.starts) || len(w.starts) < 5 {
						t.Errorf("started %s", w.starts)
					}
				})
			})
		})
	}
}
