//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestStatusListsServices(t *testing.T) {
	var out strings.Builder
	showStatus(&out, &api.Status{Services: append([]api.ServiceStatus{
		{Path: "/db\x1b", State: "running", Name: "n1", Standby: []string{"n2"}, Problems: []api.ServiceProblem{{Kind: "exits"}}}}, make([]api.ServiceStatus, 11)...)})
	if text := out.String(); !strings.Contains(text, "on n1: running, keeps exiting; standing by: n2") || !strings.Contains(text, "and 2 more") || strings.Contains(text, "\x1b") {
		t.Errorf("%q", text)
	}
}
