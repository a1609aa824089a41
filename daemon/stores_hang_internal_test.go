package daemon

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// stalledSpace is a disk that takes a minute to tell its size while stalled is set.
type stalledSpace struct {
	disk.FS
	stalled atomic.Bool
}

func (s *stalledSpace) Space() (disk.Space, error) {
	if s.stalled.Load() {
		time.Sleep(time.Minute)
	}
	return s.FS.Space()
}

func TestHeartbeatDoesNotWaitForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &stalledSpace{FS: disk.NewMemory(0)}
		cfg := &config.Config{Stores: []config.Store{{Path: t.TempDir(), Capacity: 1 << 30}}}
		s, err := openStores(cfg, func(string) (disk.FS, error) { return fs, nil }, chunk.Options{Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer s.close()
		s.ids[s.open[0]] = 7
		for range 4 {
			began := time.Now()
			got := s.recentUsage()
			if took := time.Since(began); len(got) != 1 || got[0].ID != 7 || took > usageDeadline {
				t.Errorf("after %v the heartbeat has %+v", took, got)
			}
			fs.stalled.Store(true)
		}
		fs.stalled.Store(false)
		time.Sleep(time.Minute)
	})
}
