package daemon

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestLinkPathIsCleaned(t *testing.T) {
	lc := &linkCommands{locate: func(path string) (string, error) { return strings.TrimPrefix(path, "/mnt/"), nil }}
	req := api.LinkRequest{Path: "/mnt/a/../b/"}
	if at, err := lc.linkPath(req); err != nil || at != "/b" {
		t.Errorf("got %q, %v", at, err)
	}
}
