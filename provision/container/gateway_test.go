package container

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
)

func TestTheUserSeesTheDashboard(t *testing.T) {
	g := gateway{sites: []string{":8080"}, root: "/srv/colony", user: "anna"}
	if text := string(g.caddyfile()); !strings.Contains(text, "dav \"/srv/colony\" {\n\t\tadmins \"anna\"\n") {
		t.Error(text)
	}
}

func TestStatusTellsOfAFailingGateway(t *testing.T) {
	const deadline = 2 * time.Minute
	t.Setenv("PATH", t.TempDir()) // no gateway starts
	s := &Settings{place: daemon.NodeOptions{Dir: t.TempDir()}, mount: "/srv/colony", gateway: gateway{sites: []string{":8080"}}}
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	daemon, err := api.Listen(s.place.Dir, api.Methods{"mounts": func(context.Context, json.RawMessage) (any, error) {
		if len(s.Findings()) > 0 {
			cancel()
		}
		return api.MountsStatus{Mounted: []string{s.mount}}, nil
	}}, quiet)
	must(t, err)
	defer daemon.Close()
	s.RunGateway(ctx, quiet)
	if found := s.Findings(); len(found) != 1 || found[0].Key != "gateway" {
		t.Fatalf("findings: %v", found)
	}
	s.gatewayFailed.Store(new(time.Now().Add(-2 * longestPause)))
	if found := s.Findings(); len(found) > 0 {
		t.Errorf("long after the last failure: %v", found)
	}
}
