// This file keeps the caches small, and removes those of applications that are gone. Each daemon
// does that for its own machine, so a purge also reaches one that was down.

package build

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// maxCache is the size beyond which a cache begins anew, since npm and pip never prune theirs.
	maxCache = 2 << 30
	// firstBuildPace is how often a machine without builds looks whether it has had one.
	firstBuildPace = time.Minute
)

func trimCache(dir string) error {
	var size int64
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // what is unreadable counts as empty
		if err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	if size <= maxCache {
		return nil
	}
	return os.RemoveAll(dir)
}

// Sweep removes the caches of purged applications, and the workspace of a command that was killed.
// It returns when ctx ends.
func (m Machine) Sweep(ctx context.Context, colony registry.Client, log *slog.Logger) {
	for {
		if _, err := os.Stat(m.dir()); err == nil {
			break
		}
		if wait.For(ctx, worker.Align(firstBuildPace)) != nil {
			return
		}
	}
	colony.Follow(ctx, registry.Apps, func(ctx context.Context) error { return m.sweep(ctx, colony) }, func(err error) {
		log.Debug("the leftovers of builds stay for now", "error", err)
	})
}

func (m Machine) sweep(ctx context.Context, colony registry.Client) error {
	var unswept error
	if _, err := os.Stat(m.work()); err == nil {
		if unlock, err := m.tryLock(ctx); err == nil {
			unswept = os.RemoveAll(m.work())
			unlock()
		}
	}
	caches, _ := os.ReadDir(m.caches()) // first, so that an application that is made meanwhile keeps its own
	if len(caches) == 0 {
		return unswept
	}
	apps, err := registry.ListJSON[spec.App](ctx, colony, registry.Apps)
	if err != nil {
		return err
	}
	for _, cache := range caches {
		if !slices.ContainsFunc(apps, func(app spec.App) bool { return cacheName(&app) == cache.Name() }) {
			unswept = errors.Join(unswept, os.RemoveAll(filepath.Join(m.caches(), cache.Name())))
		}
	}
	return unswept
}
