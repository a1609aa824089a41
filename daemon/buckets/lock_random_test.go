package buckets_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

// A colony with a wrong clock lives for some weeks, until a thief takes it at a random moment. On
// the last day that the manual promises, he deletes every version that he can. All that the colony
// had at that moment must be left, however new.
func TestThiefCannotEraseWhatStatusCallsLocked(t *testing.T) {
	seeds := uint64(200)
	if testing.Short() {
		seeds = 5
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withLock(t, func(r *lockRig) {
				chance := rand.New(rand.NewPCG(seed, 0))
				keep := []int{7, 0, 14, 40}[chance.IntN(4)]
				r.s3.ShiftClock([]time.Duration{0, 20 * time.Minute, -80 * day, 365 * day, -3650 * day}[chance.IntN(5)])
				r.must(retention.Set(r.Context(), r, keep))
				r.add()
				r.age(1)
				live := r.liveAtRandom(chance)
				live = append(live, r.put())
				<-time.After(2 * time.Second) // the server tells whole seconds

				taken, said := r.serverTime(), r.table.LockStatus(r.config())
				if said.Until.Sub(taken) < time.Duration(keep+1)*day {
					t.Fatalf("at %s, status says %+v", taken, said)
				}
				<-time.After(said.Until.Sub(taken) - 2*time.Second)
				for _, h := range buckettest.Histories(r, r.direct) {
					for _, v := range h {
						_ = r.direct.DeleteVersion(r.Context(), v) // a lock refuses
					}
				}
				r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
					(*all)[0].Gaps, (*all)[0].ReadOnly = bucket.Gaps{{After: taken}}, true
				}))
				r.elect()
				for _, n := range live {
					r.read(n)
					if left := r.lockLeft(n.Key()); left > 29*day {
						t.Errorf("an object stays locked for %v more", left)
					}
				}
			})
		})
	}
}

// liveAtRandom returns the objects that are needed at the end. The job rests for a day at most.
func (r *lockRig) liveAtRandom(chance *rand.Rand) (live []objects.Name) {
	for range 10 + chance.IntN(80) {
		switch n := chance.IntN(20); {
		case n < 9:
			live = append(live, r.put())
		case n < 15 && len(live) > 0:
			i := max(0, len(live)-1-chance.IntN(3))
			r.must(r.store().Delete(r.Context(), live[i]))
			live = append(live[:i], live[i+1:]...)
		case n == 15: // what an older program has left after a jump of its clock
			then := r.serverTime().Add(time.Duration(2+chance.IntN(400)) * day)
			r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
				l := &(*all)[0].Lock
				l.Last, l.Until = buckets.Pass{Began: then}, then.Add(16*day)
			}))
			r.work()
		}
		<-time.After(time.Duration(chance.Int64N(int64(day))))
		r.work()
		<-time.After(6 * time.Minute) // a new period has settled
		r.work()
	}
	return live
}
