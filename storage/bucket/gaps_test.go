package bucket_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

func TestTrustAdmitsOnlyFirstVersions(t *testing.T) {
	against(t, buckettest.Provider{Redates: true}, func(t *testing.T, s *buckettest.Server, _ *bucket.Client) {
		s.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		c, ctx := s.Client("c/"), t.Context()
		put := func(data string, keys ...string) time.Time {
			<-time.After(time.Second)
			for _, key := range keys {
				_, err := c.Put(ctx, key, []byte(data))
				succeed(t, err)
			}
			return time.Now()
		}
		put("ours", "gone", "renewed", "same")
		succeed(t, c.Delete(ctx, "gone"))
		var gap bucket.Gap // as level 5 stores it
		succeed(t, json.Unmarshal([]byte(`{"after":"`+time.Now().Format(time.RFC3339)+`"}`), &gap))
		moved := put("ours", "copied")
		put("false", "copied", "forged", "gone", "renewed", "same")
		renewed := put("")
		ours := buckettest.Histories(t, c)["renewed"][1]
		succeed(t, c.Retain(ctx, ours, bucket.Lock{Mode: bucket.Compliance, Until: time.Now().AddDate(0, 1, 0)}))
		for trusted, want := range map[time.Time]string{
			{}:      "same=ours;",
			moved:   "copied=ours;same=ours;",
			renewed: "copied=ours;forged=false;renewed=ours;same=ours;",
		} {
			gap.Trusted = trusted
			if got := contents(t, c.WithGaps(bucket.Gaps{gap})); got != want {
				t.Errorf("until %v: %s", trusted, got)
			}
		}
		gap.Trusted, gap.Until = moved, time.Now()
		put("")
		succeed(t, c.Delete(ctx, "copied"))
		if got := contents(t, c.WithGaps(bucket.Gaps{gap})); got != "same=ours;" {
			t.Errorf("after a deletion by the restored colony: %s", got)
		}
	})
}
