package commands

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/availability"
	"github.com/honeyant/honeyant/meta/acl"
)

func TestAnOrdinaryUserLearnsOnlyThatASiteIsDown(t *testing.T) {
	leaders := admin.Status{Headline: "?", Leader: "n1", Heal: admin.HealStatus{Current: true, Counted: true},
		Findings: []admin.Finding{{Key: "node/n2", Effect: "weaker", Title: "n2 is down.", Away: "n2"},
			{Key: "site/example.org", Effect: "failing", Title: "The site example.org is down.", Cause: "private cause", Do: "private step"},
			{Key: "runner//private", Effect: "failing", Title: "The service in /private does not run.", Do: "useradd private"}},
		Sites:        []availability.Site{{Name: "example.org", Gateways: []availability.Gateway{{Problem: &hosting.Problem{Text: "private"}}}}},
		Availability: availability.Summary{Sites: availability.Count{Total: 1, Down: 1}, Services: availability.Count{Total: 1, Down: 1}}}
	uc := &userCommands{status: &statusCommands{self: 1, mounts: &fakeMounts{}, losses: noLosses(),
		ask: func(_ context.Context, _ string, _, result any) error {
			*result.(*admin.Status) = leaders
			return nil
		},
		exports: func(context.Context, admin.None) ([]admin.ExportStatus, error) { return nil, nil },
		memory:  func() admin.MemoryStatus { return admin.MemoryStatus{} }}}
	s, err := uc.userStatus(t.Context(), acl.Caller{UID: 1000})
	text, _ := json.Marshal(s)
	if err != nil || strings.Contains(string(text), "private") || !strings.Contains(string(text), "example.org is down") ||
		!strings.HasSuffix(s.Headline, "But 1 site and 1 service are down.") {
		t.Errorf("%s, %v", text, err)
	}
}
