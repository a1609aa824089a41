package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// A dump of 1 MB is rewritten each minute, at a hundred times Amazon's price of storage. Another
// directory only grows, and a third has no far copy.
func TestBudgetAlertNamesWhatFillsALockedBucket(t *testing.T) {
	s3 := buckettest.New()
	s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
	sim.Run(t, sim.Options{Nodes: 1, Buckets: s3}, func(c *sim.Cluster) {
		ctx := c.TB.Context()
		f := &farColony{bucketColony: &bucketColony{c, s3, map[string][]byte{}}, place: "cold", near: ids(1)}
		add := coldBucket
		add.Prices = &advice.Offer{Kind: api.KindBucket, Monthly: advice.Money{Amount: 2.3, Currency: "USD"}}
		f.must(c.Leader().Command("store.add", add, nil))
		f.must(c.Leader().Command("alerts.set", alerts.SetRequest{Set: []string{"budget=10USD"}}, nil))
		f.start("/", "")
		mustAll(c, f.policy("scratch", "far=off"), f.at().Mkdir(ctx, "photos"), f.at().Mkdir(ctx, "app"), f.at().Mkdir(ctx, "app/redis"))
		mustAll(c, f.write("app/redis/dump"), f.write("scratch/f"), f.at().Put(ctx, "photos/large", randomBytes(5e6)))
		told := ""
		for minute := 0; !strings.Contains(told, "far_every"); minute++ {
			if minute == 150 {
				c.TB.Fatalf("%s\n%+v", told, status(c).Buckets[0].Holdings)
			}
			f.must(f.at().Overwrite(ctx, "app/redis/dump", randomBytes(1e6)))
			if minute > 115 {
				f.must(f.at().Overwrite(ctx, "scratch/f", randomBytes(2e6)))
				f.must(f.write(fmt.Sprint("photos/", minute)))
				told = fmt.Sprint(status(c).Summary)
			}
			sim.Sleep(time.Minute)
		}
		b := status(c).Buckets[0]
		t.Logf("%s\n%+v", told, b.Holdings)
		if monthly := b.Lasting.Total.Amount; monthly < 35 || monthly > 42 || !strings.Contains(told, "most of them in /app/redis.") {
			t.Errorf("a month costs %v", b.Lasting)
		}
		var held int64
		for _, h := range buckettest.Histories(c.TB, s3.Client("c/")) {
			for _, v := range h {
				held += v.Size
			}
		}
		if off := b.Holdings.Bytes - held; max(off, -off) > held/20 {
			t.Errorf("the bucket holds %d bytes", held)
		}
	})
}

func TestClocksThatDifferRaiseAnAlert(t *testing.T) {
	withBucket(t, 2, func(b *bucketColony) {
		agree := func() bool { return !strings.Contains(fmt.Sprint(status(b.Cluster).Summary), "clocks") }
		other := b.Host(b.Leader().ID%2 + 1)
		other.Machine.Store(&alerts.Facts{DiskAll: 1 << 40, DiskLow: 1 << 39, Clock: time.Now().Add(-80 * 24 * time.Hour)})
		b.awaitFinding(other.ID.String() + " is 80 days behind the others")
		other.Machine.Store(nil)
		b.await("agreement", agree)
		b.s3.ShiftClock(3 * time.Hour)
		b.must(b.Leader().Command("store.add", coldBucket, nil))
		b.awaitFinding("is 3 hours behind the server of bucket cold")
	})
}
