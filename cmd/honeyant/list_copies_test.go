//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// sampleCopies returns the service of an application whose release 8 is on trial, and adds the
// application to a list. The name of a machine ends with tail.
func sampleCopies(apps *availability.Overview, tail string) api.ServiceStatus {
	served, live := spec.Release{App: "api", Number: 7, Copies: 3}, spec.Release{App: "api", Number: 8, Copies: 3}
	c := &spec.Copies{Live: live, Served: served, All: []spec.Copy{
		{Machine: "web", Release: served, State: spec.CopyServing}, {Machine: "web", Release: live, State: spec.CopyStarting},
		{Machine: "mail" + tail, Release: served, State: spec.CopyServing},
		{Machine: "db", Release: served, State: spec.CopyFailing, Exits: 4, Failure: "it exited with code 3"}}}
	v := &availability.Verdict{State: availability.Served, CanLose: 1, Copies: availability.SumUpCopies(c),
		Text: "It survives the failure of any one machine, but visitors wait some seconds if its database has to move."}
	apps.Verdicts["api"] = v
	apps.Shown = append(apps.Shown, availability.AppOverview{Name: "api", Kind: spec.CommandApp, State: v.State, Live: 8, Service: "/apps/api",
		Address: "127.0.0.7:18000", Machines: c.Serving(), Releases: []availability.ReleaseOverview{{Number: 8, Time: time.Now(), Note: "2 files changed"}, {Number: 7, Time: time.Now(), Note: "5 files changed"}}})
	return api.ServiceStatus{Path: "/apps/api", State: "running", Name: "web", Standby: []string{"mail" + tail, "db"}, Copies: c, Verdict: v}
}

func TestListsSayWhereCopiesServe(t *testing.T) {
	var out strings.Builder
	apps := sampleApps("")
	s := sampleCopies(&apps, "")
	status.Apps(&out, apps)
	showServiceLines(&out, []api.ServiceStatus{s})
	showServiceTable(&out, []deploy.ListedService{{ServiceStatus: s}})
	t.Log(&out)
	const where = "2 of 3 copies serve on web, mail; keeps exiting on db; release 8 is on trial on web"
	for _, want := range []string{"api: served, release 7; " + where + ". It survives", "service /apps/api: " + where,
		"/apps/api running (2 of 3 copies) web, mail -", "on db: its copy of release 7 has ended 4 times in a row", "honeyant app logs api"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q is missing", want)
		}
	}
}
