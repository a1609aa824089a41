package costs

import (
	"testing"
	"time"
)

func TestOldPricesAreNamed(t *testing.T) {
	now := time.Date(2026, 12, 23, 0, 0, 0, 0, time.UTC)
	for asOf, want := range map[string]bool{"2026-09-17": false, "2026-06-20": true, "2026-06": false, "2026-05": true, "2026": false, "2025": true, "2017": true, "": true} {
		if got := stale(asOf, now); got != want {
			t.Errorf("%q: %t", asOf, got)
		}
	}
}
