package door

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/trash"
)

// Only the last call of a long restore tells what was purged.
func TestRestoreReportsPurgedFiles(t *testing.T) {
	answer := func(r trash.Restored) api.Method {
		return func(context.Context, json.RawMessage) (any, error) { return r, nil }
	}
	for purged, want := range []error{nil, ErrIncomplete} {
		dir := t.TempDir()
		daemon, err := api.Listen(dir, api.Methods{
			"trash.door.restore": answer(trash.Restored{Files: 1, Next: &trash.Wanted{Path: "/d"}}),
			"trash.undelete":     answer(trash.Restored{Files: 1, Purged: uint64(purged)}),
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer daemon.Close()
		if err := (&Trash{"/", api.NewClient(dir)}).Restore(t.Context(), "1", ""); !errors.Is(err, want) {
			t.Errorf("%d purged: %v", purged, err)
		}
	}
}
