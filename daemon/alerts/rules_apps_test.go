package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func findingOf(s *alerts.Snapshot, key string, standing ...string) (f alerts.Finding, found bool) {
	for _, f := range alerts.Judge(s, &alerts.Settings{}, standing) {
		if f.Key == key {
			return f, true
		}
	}
	return f, false
}

func TestAJobsAlertNamesTheNextStepAndEndsWithAGoodRun(t *testing.T) {
	const key = "job/shop/mail"
	now := time.Now()
	s := &alerts.Snapshot{Now: now, Jobs: []spec.JobStatus{{JobID: spec.JobID{App: "shop", Name: "mail"}}}}
	job := &s.Jobs[0]
	for result, want := range map[spec.RunResult]string{spec.RunFailed: "honeyant app logs shop", spec.RunMissed: "Install it.", spec.RunLost: "lost a run"} {
		job.Past = []spec.JobRun{{Result: spec.RunStopped}, {Result: result, Due: now, Why: spec.Problem{Text: "Why.", Do: "Install it."}}}
		f, _ := findingOf(s, key)
		if f.Shown || f.Over == "" || !strings.Contains(f.Title+f.Do, want) || !strings.HasSuffix(f.Do, "honeyant app job run shop mail") {
			t.Errorf("%s: %+v", result, f)
		}
	}
	job.Rests = true
	if f, _ := findingOf(s, key, key); !f.Drop {
		t.Errorf("while it rests: %+v", f)
	}
	job.Rests, job.Past[0].Result = false, spec.RunOK
	if f, found := findingOf(s, key, key); found {
		t.Errorf("after a good run: %+v", f)
	}
}

func TestAReleaseThatWasTakenBackIsToldAsSuch(t *testing.T) {
	now := time.Now()
	s := &alerts.Snapshot{Now: now, Trials: []spec.Change{{ID: "x", State: spec.TakenBack, Ended: now, App: "shop", Release: 4,
		Keys: []string{"services/apps/shop"}, Why: []spec.Problem{{Text: "It exits."}}}}}
	f, _ := findingOf(s, "change/x")
	if f.Title != "Release 4 of the application shop was taken back." || !strings.HasSuffix(f.Do, "honeyant app logs shop") {
		t.Errorf("%+v", f)
	}
}

func TestAStuckPurgeIsToldUntilItEnds(t *testing.T) {
	s := &alerts.Snapshot{Now: time.Now()}
	s.Hosting.Purges = []spec.StuckPurge{{ID: "x", App: "shop", Why: "the server is down"}}
	f, _ := findingOf(s, "change/x")
	if f.Level != alerts.Warning || f.Shown || !strings.HasSuffix(f.Cause, ": the server is down.") || !strings.HasSuffix(f.Do, "honeyant app rm shop") {
		t.Errorf("%+v", f)
	}
	s.Hosting.Purges = nil
	if f, _ := findingOf(s, "change/x", "change/x"); !f.Drop {
		t.Errorf("after its end: %+v", f)
	}
}

func TestAMigrationIsToldWithTheStateOfItsData(t *testing.T) {
	for _, c := range []struct {
		report spec.MigrationReport
		cause  string
		effect alerts.Effect
		alert  bool
	}{
		{spec.MigrationReport{Open: true, Migrated: spec.Migrated{Undone: true}}, "is undoing", alerts.Failing, false},
		{spec.MigrationReport{Open: true, Stuck: "the server is down"}, "the server is down", alerts.Failing, true},
		{spec.MigrationReport{Migrated: spec.Migrated{Doubt: "a shell was open"}}, "left them, because a shell was open", alerts.Failing, true},
		{spec.MigrationReport{Migrated: spec.Migrated{Undone: true, Checked: true}}, "as they were before", alerts.None, false},
		{spec.MigrationReport{Migrated: spec.Migrated{Undone: true, Flaw: "One differs."}}, "One differs.", alerts.None, true},
	} {
		c.report.App, c.report.Release, c.report.Live, c.report.Failure = "shop", 3, true, "It exited."
		s := &alerts.Snapshot{Now: time.Now()}
		s.Hosting.Migrations = []spec.MigrationReport{c.report}
		f, _ := findingOf(s, "change/shop.3")
		isTold := f.Title == "The migration of shop to release 3 has failed." && strings.Contains(f.Cause, c.cause)
		if !isTold || f.Effect != c.effect || f.Shown == c.alert {
			t.Errorf("%s: %+v", c.cause, f)
		}
	}
}

func TestAnUpgradeIsNotCalledARestore(t *testing.T) {
	s := &alerts.Snapshot{Now: time.Now(), Trials: []spec.Change{{ID: "x", State: spec.Working, Pause: true, Upgrade: true, Keys: []string{"services/postgres"}}}}
	if f, _ := findingOf(s, "change/x"); f.Title != "An upgrade has stopped the service in /postgres." {
		t.Errorf("%+v", f)
	}
}

func TestTheProblemsOfAnApplicationPointToItsLog(t *testing.T) {
	h := newHosts()
	h.Hosting.Sites[0].App, h.db().App = "shop", "shop"
	h.everywhere(func(r *spec.SiteReport) { r.Problem = &spec.Problem{Text: "it answers with 500"} })
	h.db().Standby = nil
	for _, key := range []string{"site/example.org", "standby//db"} {
		f, _ := findingOf(h.Snapshot, key)
		if !strings.HasSuffix(f.Do, "honeyant app logs shop") {
			t.Errorf("%s: %+v", key, f)
		}
	}
}

func TestAShortageOfMemoryNamesItsCause(t *testing.T) {
	h := newHosts()
	key := "shortage/" + h.Machines[0].ID.String()
	report := h.Machines[0].Facts.Hosting
	report.Shortage = &spec.Shortage{App: "shop", Bytes: 700 << 20, Processes: 45, Total: 1 << 30}
	if f, _ := findingOf(h.Snapshot, key); !strings.Contains(f.Cause, "The application shop held most") {
		t.Errorf("%+v", f)
	}
	report.Shortage = nil
	if f, _ := findingOf(h.Snapshot, key, key); !f.Drop {
		t.Errorf("an hour later: %+v", f)
	}
}

func TestAWorkersAlertEndsWithAWordOnlyIfItRuns(t *testing.T) {
	const key = "worker/shop/mail"
	h := newHosts()
	workers := []spec.WorkerStatus{{App: "shop", Name: "mail", State: spec.WorkerCrashing, Crashes: 4}}
	h.Hosting.Apps = []availability.App{{Name: "shop", Workers: workers}}
	if f, _ := findingOf(h.Snapshot, key); f.Hold != 0 || !strings.HasSuffix(f.Do, "honeyant app logs shop") {
		t.Errorf("%+v", f)
	}
	workers[0].State = spec.WorkerRunning
	if f, found := findingOf(h.Snapshot, key, key); found {
		t.Errorf("while it runs: %+v", f)
	}
	h.Hosting.Apps = nil
	if f, _ := findingOf(h.Snapshot, key, key); !f.Drop {
		t.Errorf("after its removal: %+v", f)
	}
}
