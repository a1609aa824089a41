package supervisor

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

func TestTheLastStartOutlastsTheRunnerAndOverrulesATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		note := t.TempDir() + "/starts/note"
		runner := func(tried bool) *Candidate {
			c := &Candidate{Note: note, Latest: func() spec.ServiceReport { return spec.ServiceReport{Tried: tried} }}
			c.Start(t.Context())
			return c
		}
		for _, start := range []string{failover.Worked, failover.Failed, failover.Worked} {
			runner(false).Judged(start)
			synctest.Wait()
			if want := start == failover.Worked; runner(!want).Standing(false).Tried != want {
				t.Errorf("it has %s, and the next runner does not know", start)
			}
		}
	})
}

func TestReleasesWithTheSameNeedsShareAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir() + "/"
		for i, step := range []struct {
			release, needs string
			tried          bool
			start          string
		}{
			{"1", "flask", false, failover.Worked},
			{"2", "flask", true, ""},
			{"3", "django", false, ""},
			{"4", "flask", true, failover.Failed},
			{"2", "flask", true, ""}, // 4 is taken back
			{"5", "flask", false, failover.Worked},
			{"4", "flask", false, ""},
		} {
			c := &Candidate{Note: dir + step.release, Latest: func() (none spec.ServiceReport) { return none }}
			c.SharedNote = func(context.Context) string { return dir + step.needs }
			c.Start(t.Context())
			synctest.Wait()
			if c.Standing(false).Tried != step.tried {
				t.Errorf("step %d: want %+v", i, step)
			}
			c.Judged(step.start)
			synctest.Wait()
		}
	})
}
