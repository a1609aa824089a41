package served

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestChangesSyncTogether(t *testing.T) {
	const ms = time.Millisecond
	type plan struct {
		begins, ready time.Duration
		fails         bool
	}
	for name, c := range map[string]struct {
		changes []plan
		syncs   []time.Duration
	}{
		"alone":              {[]plan{{0, ms, false}, {2 * ms, 3 * ms, false}}, []time.Duration{ms, 3 * ms}},
		"side by side":       {[]plan{{0, ms, false}, {0, 3 * ms, false}, {2 * ms, 4 * ms, false}}, []time.Duration{4 * ms, 4 * ms, 4 * ms}},
		"beside a failure":   {[]plan{{0, ms, false}, {0, 2 * ms, true}}, []time.Duration{2 * ms, 2 * ms}},
		"beside a large one": {[]plan{{0, time.Second, false}, {ms, 2 * ms, false}, {50 * ms, 51 * ms, false}}, []time.Duration{time.Second, 2*ms + gatherDeadline, 51 * ms}},
		"late for its group": {[]plan{{0, ms, false}, {0, 21 * ms, false}, {20 * ms, 22 * ms, false}}, []time.Duration{ms + gatherDeadline, 22 * ms, 22 * ms}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var g gathering
			var all sync.WaitGroup
			began, syncs := time.Now(), make([]time.Duration, len(c.changes))
			for i, p := range c.changes {
				all.Go(func() {
					time.Sleep(p.begins)
					change := g.begin()
					defer change.End()
					if time.Sleep(p.ready - p.begins); !p.fails {
						change.Gather()
					}
					syncs[i] = time.Since(began)
				})
			}
			if all.Wait(); !slices.Equal(syncs, c.syncs) || g.next != nil {
				t.Errorf("%s: they sync at %v, want %v; left: %v", name, syncs, c.syncs, g.next)
			}
		})
	}
}
