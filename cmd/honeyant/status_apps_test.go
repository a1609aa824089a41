//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/cli/status"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/availability"
)

// sampleApps has a note and a machine that end with tail.
func sampleApps(tail string) availability.Overview {
	now := time.Now()
	job := func(name, schedule string, last hosting.JobRun) hosting.JobStatus {
		return hosting.JobStatus{ID: hosting.JobID{App: "shop", Name: name}, Schedule: schedule, Next: now.Add(time.Hour), Past: []hosting.JobRun{last}}
	}
	verdicts := map[string]*availability.Verdict{
		"wiki": {State: availability.Down, Text: "It is down, because its database does not work."},
		"shop": {State: availability.Served, Text: "It may not survive the failure of a machine, because mail is cut off from its database."},
		"blog": {State: availability.Served, CanLose: 1, Text: "It survives the failure of any one machine."},
	}
	return availability.Overview{More: 2, Verdicts: verdicts, Shown: []availability.AppOverview{
		{Name: "wiki", Kind: hosting.ComposeApp, State: availability.Down, Live: 1, Sites: []string{"wiki.example.org"}, Address: "127.0.0.7:13000", Machines: []string{},
			Releases: []availability.ReleaseOverview{{Number: 1, Time: now, Note: "3 files"}}},
		{Name: "shop", Kind: hosting.CommandApp, State: availability.Served, Live: 11, Sites: []string{"shop.example.org"}, Service: "/apps/shop", Address: "127.0.0.7:18080", Machines: []string{"web" + tail},
			Releases: []availability.ReleaseOverview{{Number: 12, Time: now, Note: "14 files changed" + tail}, {Number: 11, Time: now, Note: "set MAIL_HOST"}, {Number: 9, Time: now, Note: "1 file changed"}},
			Jobs: []hosting.JobStatus{job("report", "CRON_TZ=Europe/Berlin 30 6 * * mon", hosting.JobRun{Result: hosting.RunMissed, Due: now}),
				job("mail", "*/5 * * * *", hosting.JobRun{Result: hosting.RunOK, Began: now, Machine: "web"})}},
		{Name: "blog", Kind: hosting.PHPApp, State: availability.Served, Live: 2, Sites: []string{"example.org", "www.example.org"}, Machines: []string{"web", "mail"},
			Releases: []availability.ReleaseOverview{{Number: 2, Time: now, Note: "2 files changed"}},
			Jobs:     []hosting.JobStatus{{ID: hosting.JobID{App: "blog", Name: "cron"}, Schedule: "@hourly", Running: &hosting.JobRun{Began: now, Machine: "mail"}}}},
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
