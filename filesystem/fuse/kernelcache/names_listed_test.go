package kernelcache

import (
	"fmt"
	"maps"
	"math"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
)

func TestWhatAVerificationAsks(t *testing.T) {
	for name, c := range map[string]struct {
		cached, entries int
		leased          bool
		listed, lookups int
		expired         int
	}{
		"under a lease":    {cached: 300, entries: 300, leased: true},
		"few names":        {cached: 2, entries: 300, lookups: 2},
		"many names":       {cached: 300, entries: 2000, listed: 2000},
		"removed names":    {cached: 300, entries: 100, listed: 100, expired: 200},
		"a huge directory": {cached: 300, entries: 1e6, listed: sampleEntries, lookups: 300 - sampleEntries},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newFake(&fakeKernel{})
				for i := range c.cached {
					k.name(1, fmt.Sprint(i), k.Generation(), good)
				}
				k.recall(dirOne, false)
				k.Asked(1)
				var listed, lookups int
				var do Do
				do = func(a Action) error {
					switch {
					case a.Op == Start:
						go a.Plan(do)
					case a.Op == ListNames:
						for more := true; more && listed < c.entries; listed++ {
							more = a.Emit(fmt.Sprint(listed), 100, uint64(listed+1)*(math.MaxInt64/uint64(c.entries)))
						}
					case a.Op != CheckName && a.Op != CheckLease:
						return k.f.do(a)
					case !c.leased:
						if a.Op == CheckName {
							lookups++
						}
						return ErrUnleased
					}
					return nil
				}
				if err := k.BeforeSearch(1).Run(do); err != nil {
					t.Fatal(err)
				}
				if expired, _ := k.f.told(); listed != c.listed || lookups != c.lookups || expired != c.expired {
					t.Errorf("%d entries, %d lookups and %d expiries; want %d, %d and %d", listed, lookups, expired, c.listed, c.lookups, c.expired)
				}
				if verified := k.BeforeSearch(1) == nil; verified != c.leased {
					t.Errorf("verified: %v", verified)
				}
			})
		})
	}
}

// Listings hide those directories, so one says nothing of them.
func TestNoListingJudgesTheSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{})
		for _, name := range []string{"a", "b", "c", honeyant.SnapshotDir, honeyant.TrashDir} {
			k.name(1, name, k.Generation(), good)
		}
		listed := k.listUnleased(func(a Action) error {
			if a.Op == CheckLease {
				return ErrUnleased
			}
			return nil
		}, 1, k.of[1].dir.names)
		if !maps.Equal(listed, map[string]honeyant.Ino{"a": 0, "b": 0, "c": 0}) {
			t.Errorf("an empty listing tells %v", listed)
		}
	})
}
