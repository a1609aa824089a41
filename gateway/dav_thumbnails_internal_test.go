package gateway

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/drive/thumbnails"
)

func TestADriveSweepsItsThumbnailsDaily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &davModule{Root: t.TempDir(), log: slog.New(slog.DiscardHandler)}
		orphan := filepath.Join(m.Root, thumbnails.Dir, "1", "deleted.jpg")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go m.sweepThumbnails(ctx)
		for _, step := range []struct {
			pause time.Duration
			swept bool
		}{{2 * time.Minute, true}, {22 * time.Hour, false}, {2 * time.Hour, true}} {
			if err := errors.Join(os.MkdirAll(filepath.Dir(orphan), 0o700), os.WriteFile(orphan, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(step.pause)
			synctest.Wait()
			if _, err := os.Stat(orphan); (err != nil) != step.swept {
				t.Errorf("after %v more: %v, want it swept: %t", step.pause, err, step.swept)
			}
		}
	})
}
