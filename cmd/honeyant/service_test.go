//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
)

func TestStatusListsServices(t *testing.T) {
	var out strings.Builder
	showStatus(&out, &admin.Status{Services: append([]admin.ServiceStatus{
		{Path: "/db\x1b", State: "running", Name: "n1", Standby: []string{"n2"}, Problems: []admin.ServiceProblem{{Kind: "exits"}}}}, make([]admin.ServiceStatus, 11)...)})
	if text := out.String(); !strings.Contains(text, "on n1: running, keeps exiting; standing by: n2") || !strings.Contains(text, "and 2 more") || strings.Contains(text, "\x1b") {
		t.Errorf("%q", text)
	}
}
