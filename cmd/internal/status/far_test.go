package status

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
)

func TestStatusShowsTheLagOfFarCopies(t *testing.T) {
	var out strings.Builder
	Colony(&out, &api.Status{Far: []api.FarStatus{
		{Kind: "zone", Name: "osaka", LagSeconds: new(41.1), LagBytes: 2048, Counted: true, Partial: true},
		{Kind: "bucket", Name: "cold", Problem: "it has no room", PastPoints: 2, PastFrom: time.Date(2026, 3, 4, 5, 6, 7, 0, time.Local)},
	}})
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"far zone osaka: 42 s behind", "2.0 KiB to copy a policy has changed",
		"far bucket cold: cannot restore yet, counting", "stuck: it has no room", "has no past", "reaches back to 2026-03-04 05:06:07"} {
		if !strings.Contains(text, want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}

func TestStatusShowsWhatAFarCopyLacks(t *testing.T) {
	var out strings.Builder
	Far(&out, []api.FarStatus{
		{Kind: "zone", Name: "osaka", Lacks: "1 KiB of /a", IncompleteAt: time.Now()},
		{Kind: "bucket", Name: "cold", LagSeconds: new(0.0), PastPoints: 1, PastDamaged: 2, PastChecked: time.Now().Add(-3 * stalePast)},
	})
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"osaka: has no complete recovery point", "has all but 1 KiB of /a", "last checked 6 days ago", "damaged recovery points: 2"} {
		if !strings.Contains(text, want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}
