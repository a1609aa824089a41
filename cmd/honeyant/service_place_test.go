//go:build linux && !desk

package main

import (
	"context"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func TestAWorkersNameLeadsToItsApplication(t *testing.T) {
	colony := registrytest.New()
	if _, err := spec.UpdateApp(t.Context(), colony, "shop", func(*spec.App) {}); err != nil {
		t.Fatal(err)
	}
	call := func(ctx context.Context, method string, params, result any) error {
		if method != "mounts" {
			return colony.Call(ctx, method, params, result)
		}
		result.(*api.MountsStatus).Mounted = []string{"/srv/colony"}
		return nil
	}
	for typed, want := range map[string]string{"shop/queue": "so name that: shop", "other/queue": "such as /srv/colony/db"} {
		_, err := placeService(t.Context(), call, typed)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", typed, err)
		}
	}
}
