package metacache

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// countedReturns sends the size of each return to a channel.
type countedReturns struct {
	session.Leased
	sizes chan int
}

func (c countedReturns) Return(ctx context.Context, files []lease.OpenFile) error {
	c.sizes <- len(files)
	return c.Leased.Return(ctx, files)
}

func TestLeasesOnDeletedFiles(t *testing.T) {
	remove := func(m *machine, names ...string) (inos []honeyant.Ino) {
		for _, name := range names {
			inos = append(inos, m.create(name))
		}
		m.flushNow()
		for _, name := range names {
			m.apply(&meta.Unlink{Volume: honeyant.MainVolume, Parent: root, Name: name})
		}
		m.flushNow()
		return inos
	}
	inFakeTime(t, "go back together", func(t *testing.T) {
		m, sizes := newMachine(t), make(chan int, 10)
		m.s.Leases = countedReturns{m.s.Leases, sizes}
		expect := func(want ...int) {
			t.Helper()
			synctest.Wait()
			var got []int
			for len(sizes) > 0 {
				got = append(got, <-sizes)
			}
			if !slices.Equal(got, want) {
				t.Errorf("returns of %v leases, want %v", got, want)
			}
		}
		for range 2 {
			for range 3 {
				remove(m, "a")
			}
			expect()
			remove(m, "b", "c")
			expect(2)
			time.Sleep(gatherDeleted)
			expect(3)
		}
		if len(m.heldInodes.unreturned) > 0 {
			t.Errorf("still listed: %v", m.heldInodes.unreturned)
		}
	})
	inFakeTime(t, "keep nobody waiting", func(t *testing.T) {
		m := newMachine(t)
		ino, began := remove(m, "a")[0], time.Now()
		_, err := m.other.Do(t.Context(), &meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
		if !errors.Is(err, honeyant.Stale) || time.Since(began) >= gatherDeleted {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
