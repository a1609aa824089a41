package controller

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

func TestASilentApplicationIsToldOfThePortFlag(t *testing.T) {
	for port, want := range map[int]bool{10529: true, 0: false} {
		def := spec.Service{Path: "/apps/shop", Port: port, Release: spec.Release{App: "shop"}}
		var status api.ServiceStatus
		status.Name = "a"
		if do := silence(failing, &def, &status).why[0].Do; strings.Contains(do, "--port") != want {
			t.Errorf("port %d: %s", port, do)
		}
	}
}
