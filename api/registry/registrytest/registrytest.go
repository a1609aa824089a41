// Package registrytest has a registry in memory, for tests of its users that need no colony.
//
// It answers through JSON as a daemon does, so callers share no bytes with it.
package registrytest

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/feature"
)

// New returns the client of an empty registry. Its copies share that registry.
func New() registry.Client {
	m := &memory{entries: map[string]registry.Entry{}, changed: make(chan struct{})}
	return registry.Client{Call: m.call}
}

type memory struct {
	mu      sync.Mutex
	entries map[string]registry.Entry // deleted ones stay, without a value
	changes uint64
	changed chan struct{} // closed and replaced at each change
}

func (m *memory) call(ctx context.Context, method string, params, result any) error {
	var answer any
	var err error
	switch method {
	case "registry.get":
		answer = m.get(params.(registry.Query).Key)
	case "registry.list":
		answer = m.list(params.(registry.Query).Prefix)
	case "registry.put":
		err = m.put(params.(registry.Change))
	case "registry.watch":
		answer, err = m.watch(ctx, params.(registry.Query))
	case "upgrade.state": // the upgrade from the previous release is not finished
		answer = map[string]int{"level": feature.Conversion - 1}
	case "setup.ls": // no machine has sites of its own
	case "dir.paths": // it knows no directory, so links keep their paths
		answer = make([][]byte, len(params.([]uint64)))
	default:
		err = honeyant.E("registrytest", honeyant.Unsupported, method, nil)
	}
	if err != nil || result == nil {
		return err
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, result)
}

func (m *memory) get(key string) registry.Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.present(key)
}

func (m *memory) present(key string) registry.Entry {
	if e := m.entries[key]; len(e.Value) > 0 {
		return e
	}
	return registry.Entry{Key: key}
}

func (m *memory) list(prefix string) (page registry.Page) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(m.entries)) {
		if e := m.present(key); e.Version != 0 && strings.HasPrefix(key, prefix) {
			page.Entries = append(page.Entries, e)
		}
	}
	return page
}

func (m *memory) put(c registry.Change) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.Compare && c.Version != m.present(c.Key).Version {
		return honeyant.E("registrytest", honeyant.Conflict, c.Key, nil)
	}
	m.changes++
	m.entries[c.Key] = registry.Entry{Key: c.Key, Value: slices.Clone(c.Value), Version: m.changes, Modified: time.Now()}
	close(m.changed)
	m.changed = make(chan struct{})
	return nil
}

func (m *memory) watch(ctx context.Context, q registry.Query) (uint64, error) {
	for {
		stamp, changed := m.stamp(q.Prefix)
		if stamp != q.Seen {
			return stamp, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

func (m *memory) stamp(prefix string) (newest uint64, _ <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, e := range m.entries {
		if strings.HasPrefix(key, prefix) {
			newest = max(newest, e.Version)
		}
	}
	return newest + 1, m.changed
}
