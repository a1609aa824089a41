package container

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon"
)

func TestOnlyTheVariableChangesTheConsent(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		value string
		want  bool
	}{{"", false}, {"sites", true}, {"", true}, {"none", false}} {
		s, err := Read(dir, []string{"HONEYANT_ALLOW=" + step.value})
		must(t, err)
		must(t, s.Apply())
		if got, err := spec.LoadAllowedRoles(dir); err != nil || got != (spec.AllowedRoles{Sites: step.want}) {
			t.Errorf("after %q: %+v, %v", step.value, got, err)
		}
	}
	if _, err := Read(dir, []string{"HONEYANT_ALLOW=services"}); err == nil || !strings.Contains(err.Error(), "HONEYANT_ALLOW") {
		t.Errorf("services: %v", err)
	}
}

func TestTheConsentStartsAGatewayWithoutFormerSites(t *testing.T) {
	dir, bin := t.TempDir(), t.TempDir()
	former := gateway{sites: []string{":8080"}, root: "/srv/colony", user: "anna", password: "twelve-letters"}
	must(t, former.store(filepath.Join(dir, gatewayDir)))
	must(t, new(gateway).store(filepath.Join(dir, gatewayDir)))
	if _, err := os.Stat(filepath.Join(dir, gatewayDir, "Caddyfile")); err == nil {
		t.Error("the drive of a former HONEYANT_SITE would be served")
	}
	must(t, os.WriteFile(filepath.Join(bin, gatewayProgram), []byte("#!/bin/sh\necho \"$@\" >\"$0.args\"\n"), 0o755))
	t.Setenv("PATH", bin)
	must(t, spec.AllowedRoles{Sites: true}.Save(dir))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	(&Settings{place: daemon.NodeOptions{Dir: dir}}).RunGateway(ctx, quiet)
	if args, _ := os.ReadFile(filepath.Join(bin, gatewayProgram+".args")); !strings.Contains(string(args), "--colony "+dir) {
		t.Errorf("the gateway ran with %q", args)
	}
}
