//go:build linux && !desk

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/cmd/internal/status"
)

// sampleSites has a site in each state. The first name ends with tail.
func sampleSites(tail string) []availability.Site {
	web := availability.Gateway{Name: "web", State: availability.Served, CertificateUntil: time.Now().AddDate(0, 2, 0)}
	return []availability.Site{
		{Name: "shop.example.org" + tail, State: availability.Down, Gateways: []availability.Gateway{
			{Name: "web", State: availability.Failing}, {Name: "mail", State: availability.NoCertificate}, {Name: "db", State: availability.Down}}},
		{Name: "old.example.org", State: availability.Unknown, Points: availability.ToElsewhere, Gateways: []availability.Gateway{web}},
		{Name: "drive.example.org", State: availability.Served, Gateways: []availability.Gateway{
			web, {Name: "mail", State: availability.Served, Unnamed: true}, {Name: "db", State: availability.Stopped}}},
		{Name: "example.org", State: availability.Served, CanLose: 1, Gateways: []availability.Gateway{web, {Name: "mail", State: availability.Served}}},
	}
}

func TestStatusListsTheSites(t *testing.T) {
	s := api.Status{Sites: sampleSites("")}
	s.Availability.Sites.Total = 7
	var out strings.Builder
	status.Sites(&out, &s)
	const want = `site    shop.example.org: down; fails on web; no certificate on mail; machine down: db
site    old.example.org: its name points elsewhere; served by web
site    drive.example.org: served by web; not in DNS: mail; no gateway on db
site    example.org: served by web, mail
        and 3 more (honeyant site ls)
`
	if out.String() != want {
		t.Errorf("got:\n%s", &out)
	}
}
