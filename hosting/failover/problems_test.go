package failover

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestProblemsComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Scheduler
		var epoch uint64
		run := func(d time.Duration) {
			epoch++
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
				b.Report(Report{Node: 1, Running: true}, Owner{Node: 1, Epoch: epoch}, time.Now())
			}
		}
		end := func(kind string, ran time.Duration) {
			run(ran)
			b.Report(Report{Node: 1}, Owner{}, time.Now())
			b.Ended(End{Node: 1, Epoch: epoch, Kind: kind, Ran: ran})
		}
		want := func(when, kind string) {
			t.Helper()
			got := ""
			for _, s := range b.List() {
				for _, p := range s.Problems {
					got += p.Kind
				}
			}
			if got != kind {
				t.Errorf("%s: %q, want %q", when, got, kind)
			}
		}
		for range 4 {
			end(Exits, 2*time.Hour)
		}
		want("rare exits", "")
		end(Exits, 20*time.Minute)
		end(Exits, 20*time.Minute)
		run(20 * time.Minute)
		want("a slow circle", Exits)
		run(time.Hour)
		want("a steady run", "")

		for range 3 {
			end(Exits, time.Second)
			time.Sleep(5 * time.Minute)
		}
		run(2 * time.Second)
		want("long pauses between the starts", Exits)
		end(Exits, time.Second)
		time.Sleep(11 * time.Minute)
		want("nobody starts it", "")

		run(time.Second)
		b.Report(Report{Node: 1}, Owner{}, time.Now())
		b.Ended(End{Node: 1, Epoch: epoch, Kind: Exits, Cause: FirstBuildFailed + ": no compiler"})
		want("one failed first build", Exits)
		time.Sleep(11 * time.Minute)

		end(Killed, time.Second)
		time.Sleep(59 * time.Minute)
		want("a kill", Killed)
		if time.Sleep(2 * time.Minute); len(b.List())+len(b.services) != 0 {
			t.Errorf("an hour later: %+v", b.services)
		}
	})
}
