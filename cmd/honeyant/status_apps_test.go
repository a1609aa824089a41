//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/status"
)

// sampleApps has a note and a machine that end with tail.
func sampleApps(tail string) availability.Overview {
	now := time.Now()
	job := func(name, schedule string, last spec.JobRun) spec.JobStatus {
		return spec.JobStatus{JobID: spec.JobID{App: "shop", Name: name}, Schedule: schedule, Next: now.Add(time.Hour), Past: []spec.JobRun{last}}
	}
	verdicts := map[string]*availability.Verdict{
		"wiki": {State: availability.Down, Text: "It is down, because its database does not work."},
		"shop": {State: availability.Served, Text: "It may not survive the failure of a machine, because mail is cut off from its database."},
		"blog": {State: availability.Served, CanLose: 1, Text: "It survives the failure of any one machine."},
	}
	return availability.Overview{More: 2, Verdicts: verdicts, Shown: []availability.AppOverview{
		{Name: "wiki", Kind: spec.ComposeApp, State: availability.Down, Live: 1, Sites: []string{"wiki.example.org"}, Address: "127.0.0.7:13000", Machines: []string{},
			Releases: []availability.ReleaseOverview{{Number: 1, Time: now, Note: "3 files"}}},
		{Name: "shop", Kind: spec.CommandApp, State: availability.Served, Live: 11, Sites: []string{"shop.example.org"}, Service: "/apps/shop", Address: "127.0.0.7:18080", Machines: []string{"web" + tail},
			Releases: []availability.ReleaseOverview{{Number: 12, Time: now, Note: "14 files changed" + tail}, {Number: 11, Time: now, Note: "set MAIL_HOST"}, {Number: 9, Time: now, Note: "1 file changed"}},
			Jobs: []spec.JobStatus{job("report", "CRON_TZ=Europe/Berlin 30 6 * * mon", spec.JobRun{Result: spec.RunMissed, Due: now}),
				job("mail", "*/5 * * * *", spec.JobRun{Result: spec.RunOK, Began: now, Machine: "web"})}},
		{Name: "blog", Kind: spec.PHPApp, State: availability.Served, Live: 2, Sites: []string{"example.org", "www.example.org"}, Machines: []string{"web", "mail"},
			Releases: []availability.ReleaseOverview{{Number: 2, Time: now, Note: "2 files changed"}},
			Jobs:     []spec.JobStatus{{JobID: spec.JobID{App: "blog", Name: "cron"}, Schedule: "@hourly", Running: &spec.JobRun{Began: now, Machine: "mail"}}}},
	}}
}

func TestStatusHasALineForEachApplication(t *testing.T) {
	var out strings.Builder
	status.Apps(&out, sampleApps(""))
	for _, want := range []string{"wiki: down, release 1 on no machine", "shop: served, release 11 on web; job report missed. It may not survive",
		"mail is cut off from its database.", "and 2 more"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, &out)
		}
	}
}
