package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/status"
)

func TestKeepSaysWhatTheLocksCover(t *testing.T) {
	until := time.Date(2027, 1, 13, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		lock        *api.BucketLock
		raised      bool
		says, never string
	}{
		{nil, true, "", "Object Lock"},
		{&api.BucketLock{Mode: "compliance", Until: until}, false, "until 2027-01-13. The colony renews", "minutes"},
		{&api.BucketLock{Mode: "compliance", Until: until}, true, "until 2027-01-13. Shorter locks get at least 15 days", "always"},
		{&api.BucketLock{Mode: "compliance", Late: true}, false, "Not all of its contents", "always"},
		{&api.BucketLock{Mode: "compliance", Until: until, Problem: "denied"}, true, "not being renewed", "15 days"},
	} {
		text := strings.Join(LockCover([]api.BucketStatus{{Name: "cold", Lock: c.lock}}, 14, c.raised), " ")
		if !strings.Contains(text, c.says) || strings.Contains(text, c.never) {
			t.Errorf("%+v: %s", c.lock, text)
		}
	}
	var out strings.Builder
	status.Lock(&out, &api.BucketStatus{Lock: &api.BucketLock{Mode: "compliance", Until: until, Late: true}})
	if !strings.Contains(out.String(), "still to be extended") {
		t.Errorf("status says: %s", &out)
	}
}

func TestAnEmptiedBucketDoesNotLookNew(t *testing.T) {
	places := []api.FarStatus{{Kind: "bucket", Name: "cold", Emptied: true}, {Kind: "bucket", Name: "fresh"}}
	if notes := emptiedNotes(places); len(notes) != 1 || !strings.Contains(notes[0], "cold was emptied") {
		t.Errorf("backup keep says %q", notes)
	}
	var out strings.Builder
	status.Far(&out, places[:1])
	if !strings.Contains(out.String(), "cold: was emptied") {
		t.Errorf("status says: %s", &out)
	}
}
