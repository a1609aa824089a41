// This file raises alerts for scheduled jobs that fail. A job has one alert, for its latest
// problem. Only a successful run sends a message that it is over.

package alerts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) scheduledJobs() {
	var all []Finding
	for i := range v.Jobs {
		if run := v.Jobs[i].Trouble(); run != nil {
			all = append(all, jobTrouble(v.Jobs[i].JobID, run))
		}
	}
	v.addSome(availability.JobAlert, "job", all)
}

func jobTrouble(id spec.JobID, run *spec.JobRun) Finding {
	job := parse.Clean("The " + id.Words())
	f := Finding{Key: availability.JobAlert + "/" + id.String(), Level: Warning, Repeat: day, Over: job + " has run well again.",
		Title: job + " has failed.", Cause: fmt.Sprintf("Its run began at %s. %s", spec.ScheduleTime(run.Began), sentence(run.Why.Text))}
	first := "Read its output: honeyant app logs " + id.App + "."
	switch run.Result {
	case spec.RunMissed:
		f.Title, f.Cause, first = job+" has missed a run.", sentence(run.Why.Text), sentence(run.Why.Do)
		if !run.Due.IsZero() {
			f.Cause = fmt.Sprintf("It was due at %s. %s", spec.ScheduleTime(run.Due), f.Cause)
		}
	case spec.RunLost:
		f.Title, first = job+" has lost a run with its machine.", "Check what that run has done."
	}
	f.Do = parse.Clean(strings.TrimSpace(fmt.Sprintf("%s To run it now: honeyant app job run %s %s", first, id.App, id.Name)))
	return f
}

// isJobGone reports whether a job was removed, or rests.
func (v *hostingView) isJobGone(name string) bool {
	return !slices.ContainsFunc(v.Jobs, func(j spec.JobStatus) bool { return j.JobID.String() == name && !j.Rests })
}

// nameApplication adds to the finding of a site whose it is.
func (v *hostingView) nameApplication(f *Finding, s *availability.Site) {
	i := slices.IndexFunc(v.colony.Sites, func(d availability.Definition) bool { return d.Name == s.Name })
	if i < 0 || s.Local || v.colony.Sites[i].App == "" {
		return
	}
	app := parse.Clean(v.colony.Sites[i].App)
	f.Cause += " It is a site of the application " + app + "."
	if !strings.Contains(f.Do, "honeyant app ") {
		f.Do = strings.TrimSuffix(f.Do, ".") + ". The application's log: honeyant app logs " + app
	}
}

// nameUsers adds to the finding of a service which applications keep their database there.
func (v *hostingView) nameUsers(f *Finding, s *availability.Service) {
	var names []string
	for _, app := range v.colony.Apps {
		if app.Database == s.Name {
			names = append(names, app.Name)
		}
	}
	if len(names) > 0 {
		f.Cause = strings.TrimSpace(f.Cause + " The service holds the database of " + some(names) + ".")
	}
}
