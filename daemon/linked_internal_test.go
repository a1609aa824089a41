package daemon

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestLinkNeedsItsFormatLevel(t *testing.T) {
	lc := &linkCommands{reachLevel: func(_ context.Context, l wire.Level) bool { return l < feature.LinkedBuckets },
		locate: func(path string) (string, error) { return strings.TrimPrefix(path, "/mnt/"), nil }}
	req := api.LinkRequest{Path: "/mnt/a/../b/"}
	if at, err := lc.linkPath(req); err != nil || at != "/b" {
		t.Errorf("got %q, %v", at, err)
	}
	if _, err := lc.link(t.Context(), req); !errors.Is(err, honeyant.Unsupported) {
		t.Errorf("got %v", err)
	}
}
