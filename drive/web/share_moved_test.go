package web

import (
	"context"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
)

func TestALinkTellsItsMakerNoNameBeyondHisFolders(t *testing.T) {
	g, now := newShareRig(t), "/drive/family/Trip"
	next := g.colony.Registry.Call
	g.colony.Registry.Call = func(ctx context.Context, method string, params, result any) error {
		if method == "dir.paths" {
			*result.(*[][]byte) = [][]byte{[]byte(now)}
			return nil
		}
		return next(ctx, method, params, result)
	}
	write(g.path+"/family/Trip/a", "")
	write(g.path+"/anna/a", "")
	must(0, g.users().SetFolder(t.Context(), "otto", accounts.Folder{Path: "/drive/family"}))
	g.want("200", "otto", "/family/Trip?drive=share", "")
	for to, want := range map[string]string{"/drive/family/Rome": "family/Rome", "/drive/anna/Secret": "family/Trip", "/Secret": "family/Trip"} {
		must(0, os.Rename(g.colony.Mount+now, g.colony.Mount+to))
		now = to
		if got := g.mine("otto")[0]; got.Path != want {
			t.Errorf("moved to %s: %s, %s", to, got.Path, got.State)
		}
	}
}
