//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

func TestAFlagOfTheCommandAsksForTheDash(t *testing.T) {
	for line, want := range map[string]bool{"shop ls -l": true, "shop psql --list": true, "shop --dumb": false} {
		c, _, err := newRoot().Find([]string{"app", "exec"})
		if err != nil {
			t.Fatal(err)
		}
		err = c.FlagErrorFunc()(c, c.ParseFlags(strings.Fields(line)))
		if err == nil || errors.Is(err, errNoDash) != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestABareNameIsToldItsDirectory(t *testing.T) {
	call := func(_ context.Context, _ string, _, result any) error {
		*result.(*[]api.ServiceStatus) = []api.ServiceStatus{{Path: "/srv/colony/apps/shop"}, {Path: "/srv/colony/postgres"}}
		return nil
	}
	failure := errors.New("unknown")
	for typed, want := range map[string]string{"shop": " /srv/colony/apps/shop", "postgres": " /srv/colony/postgres", "blog": "unknown", "./shop": "unknown"} {
		err := withDirectoryHint(t.Context(), call, typed, failure)
		if !errors.Is(err, failure) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", typed, err)
		}
	}
}

func TestAnAssignmentIsToldOfSetWithoutItsValue(t *testing.T) {
	c := appEnv(&options{})
	for line, want := range map[string]string{"shop KEY=secret": "--set KEY,", "KEY=secret": "--set KEY,", "shop KEY secret==": "--set VARIABLE,", "shop KEY secret": "received 3"} {
		err := c.ValidateArgs(strings.Fields(line))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestACopyIsToldItsTarget(t *testing.T) {
	for name, target := range map[string]string{"shop-staging": "staging", "trial": "TARGET"} {
		hints := strings.Join(updateHints(spec.App{Name: name, CopyOf: "shop"}), "\n")
		if !strings.Contains(hints, "--name "+name+"\n") || !strings.HasSuffix(hints, "--target "+target) {
			t.Error(hints)
		}
	}
}

func TestAnInterruptedCopySaysWhatIsLeft(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c, _, _ := newRoot().Find([]string{"app", "copy"})
	c.SetContext(ctx)
	failure := errors.New("no such application")
	if err := explainInterruptedCopy(c, failure); !errors.Is(err, failure) {
		t.Errorf("without a signal: %v", err)
	}
	interrupt()
	if err := explainInterruptedCopy(c, ctx.Err()); err == nil || !strings.Contains(err.Error(), "run this command again") {
		t.Errorf("after a signal: %v", err)
	}
	if err := explainInterruptedCopy(c, nil); err != nil {
		t.Errorf("after its end: %v", err)
	}
}
