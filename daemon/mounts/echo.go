package mounts

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/fuse"
)

const (
	// watchedBytes is the memory for a watched name. Together they may take as much as the cache of
	// names does.
	watchedBytes = 384
	// echoLag is how long before its end a daemon may have raised its last events.
	echoLag = time.Second
)

// echo returns how the mount at path raises inotify events, or nil. opening is held.
func (m *Table) echo(path string) *fuse.Echo {
	if m.o.Echo == nil {
		return nil
	}
	// Even if it is switched off, the helper of the last daemon must be recognised.
	e := &fuse.Echo{Command: m.o.Echo, Limit: int(m.o.Pools.Names / watchedBytes), Enabled: func() bool { return m.o.Config.Inotify }}
	o := &m.outliving
	if l := o.ledger.Load(); l != nil {
		e.Shared = l.File()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.left[path] != nil {
		e.Since = o.served.Add(-echoLag)
	}
	return e
}

// Unwatched returns the watches on all mounts that do not fit into memory, or nil.
func (m *Table) Unwatched(ctx context.Context) *api.Unwatched {
	m.mu.Lock()
	var mounts []*fuse.Mount
	for _, path := range slices.Sorted(maps.Keys(m.list)) {
		mounts = append(mounts, m.list[path].fuse)
	}
	m.mu.Unlock()
	u := api.Unwatched{Paths: []string{}}
	for _, one := range mounts {
		count, paths := one.Unwatched(ctx)
		u.Count, u.Paths = u.Count+count, append(u.Paths, paths...)
	}
	if u.Count == 0 {
		return nil
	}
	return &u
}
