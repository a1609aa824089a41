// The leader tells the stamp of the services in each reply to a heartbeat.
//
// Invariant: a heartbeat never waits for the disk. It gets the last stamp, and makes another
// goroutine read the next one if the metadata have changed.

package forward

import (
	"context"
	"hash/fnv"
	"sync/atomic"

	"github.com/honeyant/honeyant/internal/daemon/registrar"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta"
)

// Stamper keeps a number that changes with the services' definitions, and is 0 without any.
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
	prefix := meta.SettingKey(registrar.SettingPrefix + registry.Services)
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		index, hash := s.applied(), fnv.New64a()
		var stamp uint64
		err := s.view().Scan(prefix, kv.PrefixEnd(prefix), func(_, sealed []byte) bool {
			hash.Write(sealed)
			stamp = hash.Sum64() | 1
			return true
		})
		if err == nil { // else the next heartbeat tries again
			s.stamp.Store(stamp)
			s.read.Store(index)
		}
	}
}
