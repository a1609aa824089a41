//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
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
