package handlers

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta/acl"
)

func TestAnOrdinaryUserLearnsOnlyThatASiteIsDown(t *testing.T) {
	leaders := api.Status{Headline: "?", Leader: "n1", Heal: api.HealStatus{Current: true, Counted: true},
		Findings: []api.Finding{{Key: "node/n2", Effect: "weaker", Title: "n2 is down.", Away: "n2"},
			{Key: "site/example.org", Effect: "failing", Title: "The site example.org is down.", Cause: "private cause", Do: "private step"},
			{Key: "runner//private", Effect: "failing", Title: "The service in /private does not run.", Do: "useradd private"}},
		Sites:        []availability.Site{{Name: "example.org", Gateways: []availability.Gateway{{Problem: &spec.Problem{Text: "private"}}}}},
		Availability: availability.Summary{Sites: availability.Count{Total: 1, Down: 1}, Services: availability.Count{Total: 1, Down: 1}}}
	uc := &userCommands{status: &statusCommands{self: 1, mounts: &fakeMounts{}, losses: noLosses(),
		ask: func(_ context.Context, _ string, _, result any) error {
			*result.(*api.Status) = leaders
			return nil
		},
		exports: func(context.Context, api.None) ([]api.ExportStatus, error) { return nil, nil },
		memory:  func() api.MemoryStatus { return api.MemoryStatus{} }}}
	s, err := uc.userStatus(t.Context(), acl.Caller{UID: 1000})
	text, _ := json.Marshal(s)
	if err != nil || strings.Contains(string(text), "private") || !strings.Contains(string(text), "example.org is down") ||
		!strings.HasSuffix(s.Headline, "But 1 site and 1 service are down.") {
		t.Errorf("%s, %v", text, err)
	}
}

func TestCopiesAreJudgedInPlaceOfWhatAnOwnerHasLeft(t *testing.T) {
	def := spec.Service{Path: "/apps/shop", Release: spec.Release{App: "shop", Number: 2, Copies: 2}}
	copies := &spec.Copies{Live: def.Release, Served: def.Release, All: []spec.Copy{
		{Node: "n1", Machine: "ada", Release: def.Release, State: spec.CopyServing}, {Node: "n2", Machine: "bob", Release: def.Release, State: spec.CopyServing}}}
	left := api.ServiceStatus{Path: def.Path, State: "silent", Node: "n1"}
	for want, board := range map[string][]api.ServiceStatus{
		"2 copies serve on ada, bob": {left, {Path: def.Path, State: "running", Node: "n1", Standby: []string{"bob"}, Copies: copies}},
		"no copy serves":             {left},
	} {
		p := &picture{services: board, m: &honeyant.Map{}, now: &alerts.Snapshot{}}
		addRuns(p)
		addCopies(p, &def)
		p.served = p.now.Hosting.Assess()
		s := api.Status{Services: p.services}
		showHosted(t.Context(), &s, p)
		if v := s.Services[1].Verdict; len(p.served.Services) != 1 || s.Services[0].Verdict != nil || v == nil || v.Copies.Text != want {
			t.Errorf("%+v, want %q", s.Services, want)
		}
	}
}
