package buckets

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
)

func TestProjectionFollowsTheUsualPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := Account{Pace: pace{}.plus(bucket.Usage{Writes: 5000, Downloaded: 20e9})} // the first copy
		for _, step := range []struct {
			minutes int
			each    int64
			known   bool
		}{{19, 3, false}, {1, 3, true}, {40, 60, true}, {600, 1, true}} {
			for range step.minutes {
				a.Pace = a.Pace.plus(bucket.Usage{Writes: step.each, Reads: 1, Downloaded: 100})
				time.Sleep(time.Minute)
			}
			const minutes = 730 * 60
			want := bucket.Usage{Writes: step.each * minutes, Reads: minutes, Downloaded: 100 * minutes}
			if got, ok := a.Projected(); ok != step.known || ok && got != want || len(a.Pace.Slots) > paceSlots+1 {
				t.Errorf("%+v: %+v, %t from %v", step, got, ok, a.Pace)
			}
		}
		time.Sleep(meanMonth)
		if got, ok := a.Projected(); !ok || got != (bucket.Usage{}) {
			t.Errorf("after a month without reports: %+v, %t", got, ok)
		}
	})
}
