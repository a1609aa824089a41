package torture

import (
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/objects"
)

// wrongClock is the loss of a site whose clocks are far from that of its locked bucket.
func wrongClock() fault {
	const day = 24 * time.Hour
	var server *buckettest.Server // of the present round
	setUp := func(r *round) {
		ahead := pick(r.chance, []time.Duration{-3650 * day, -80 * day, 80 * day, 365 * day})
		r.note("the bucket's clock is %v ahead", ahead)
		server = buckettest.New()
		server.ShiftClock(ahead)
		server.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		r.addBucketAt(server)
		r.copyTo(buckettest.Name)
	}
	strike := func(r *round) func() {
		r.await(healLimit, "status to name the clock", func() bool {
			s, _ := r.living[0].Status()
			return strings.Contains(fmt.Sprint(s.Summary), "The clocks differ: the server of bucket")
		})
		heal := restoreBucket(r)
		r.checkLocks(server.Client(""), 8*day, 36*day)
		return heal
	}
	return fault{name: "wrong-clock", setUp: setUp, strike: strike, stops: true, machines: 3, suits: restorable}
}

// checkLocks demands that each object with data is locked for such a time, by the server's clock.
func (r *round) checkLocks(client *bucket.Client, least, most time.Duration) {
	checked := 0
	for key, h := range buckettest.Histories(r.t, client) {
		v, shown := h.Current(nil)
		if _, data := objects.ParseKey(key); !data || !shown {
			continue
		}
		l, err := client.LockOf(r.t.Context(), v)
		if left := l.Until.Sub(client.LastClock()); err != nil || left < least || left > most {
			r.found("%s is locked for %v: %v", key, left, err)
		}
		checked++
	}
	if checked == 0 {
		r.found("the bucket has no object")
	}
	r.note("%d objects are locked", checked)
}
