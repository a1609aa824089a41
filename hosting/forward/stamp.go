// This file computes the stamp of the services for replies to heartbeats. A heartbeat never waits
// for the disk: it gets the last stamp, and another goroutine computes the next.

package forward

import (
	"context"
	"hash/fnv"
	"sync/atomic"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// Stamper keeps a number that changes with the services and their callers, and is 0 without any.
type Stamper struct {
	applied func() uint64 // the index of the state
	view    func() kv.Reader
	wake    chan struct{}

	read, stamp atomic.Uint64 // an index, and the stamp at that
}

// NewStamper reads nothing before Run.
func NewStamper(applied func() uint64, view func() kv.Reader) *Stamper {
	return &Stamper{applied: applied, view: view, wake: make(chan struct{}, 1)}
}

// Stamp may be a heartbeat behind.
func (s *Stamper) Stamp() uint64 {
	if s.applied() != s.read.Load() {
		wait.Wake(s.wake)
	}
	return s.stamp.Load()
}

// Run returns when ctx ends.
func (s *Stamper) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		index := s.applied()
		stamp, err := stampOf(s.view())
		if err == nil { // else the next heartbeat tries again
			s.stamp.Store(stamp)
			s.read.Store(index)
		}
	}
}

func stampOf(state kv.Reader) (uint64, error) {
	hash := fnv.New64a()
	var hasServices bool
	for _, name := range spec.NeighbourPrefixes {
		prefix := meta.SettingKey(registry.SettingPrefix + name)
		err := state.Scan(prefix, kv.PrefixEnd(prefix), func(_, sealed []byte) bool {
			hash.Write(sealed)
			hasServices = hasServices || name == registry.Services
			return true
		})
		if err != nil || name == registry.Services && !hasServices {
			return 0, err
		}
	}
	return hash.Sum64() | 1, nil
}
