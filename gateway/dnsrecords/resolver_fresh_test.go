package dnsrecords

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// A resolver that is asked too early remembers the name as missing.
func TestAnOrderWaitsForTheColonysRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 20 * time.Second
		r, want := newResolver(), []string{"192.0.2.1"}
		r.fill([]spec.SiteReport{{Name: site}})
		time.AfterFunc(late, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.made = map[string][]string{site: want}
		})
		began := time.Now()
		if got := r.awaitRecords(t.Context(), site); !slices.Equal(got, want) || time.Since(began) > late+holdPace {
			t.Errorf("%q after %v", got, time.Since(began))
		}
		r.hold(false)
		began = time.Now()
		if got := r.awaitRecords(t.Context(), "new."+site); got != nil || time.Since(began) > 0 {
			t.Errorf("without a provider: %q after %v", got, time.Since(began))
		}
	})
}
