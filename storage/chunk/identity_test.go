package chunk_test

import (
	"sync"
	"testing"

	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// For the race detector: a new incarnation replaces the identity, which has the key too.
func TestKeyWhileTheIdentityChanges(t *testing.T) {
	s := open(t, disk.NewMemory(0), chunk.Options{})
	want := s.Key()
	var raising sync.WaitGroup
	raising.Go(func() {
		if err := s.RaiseIncarnation(7); err != nil {
			t.Error(err)
		}
	})
	got := s.Key()
	raising.Wait()
	if got != want || s.Key() != want {
		t.Errorf("the key %s became %s, and then %s", want, got, s.Key())
	}
}
