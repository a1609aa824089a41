//go:build linux && !desk

package uplink

import (
	"testing"
	"time"
)

// A sender that would send twice what the link takes gets all of the link, and a short queue.
func TestPaceFillsTheLinkAndNotItsQueue(t *testing.T) {
	const senders, looks = 4, 300
	for _, speed := range []float64{250e3, 1.25e6, 125e6} {
		for _, trip := range []time.Duration{time.Millisecond, 200 * time.Millisecond} {
			var p pace
			var queue, longest, total float64
			rate := unlimited
			for range looks {
				sending := 2 * speed
				if rate != unlimited {
					sending = min(sending, float64(senders*rate))
				}
				queue += sending * lookEvery.Seconds()
				arrived := min(queue, speed*lookEvery.Seconds())
				queue -= arrived
				total += arrived
				longest = max(longest, queue/speed)
				rate = p.next(load{arrived: int64(arrived), flying: int64(queue + speed*trip.Seconds()), senders: senders,
					leastTrip: trip, trip: trip + time.Duration(queue/speed*1e9)}, lookEvery)
			}
			if used := total / (speed * looks * lookEvery.Seconds()); used < 0.98 || longest > 0.5 {
				t.Errorf("%.0f bytes/s, %v: %.2f of the link is used, with a queue of %.2f s", speed, trip, used, longest)
			}
		}
	}
}

func TestLimitLastsOnlyWhileTheQueueIsLong(t *testing.T) {
	far := load{arrived: 1e6, flying: 9e6, senders: 1, leastTrip: 300 * time.Millisecond, trip: 320 * time.Millisecond}
	queued := far
	queued.trip = time.Second
	var p pace
	if rate := p.next(far, lookEvery); rate != unlimited {
		t.Errorf("a long link without a queue is limited to %d", rate)
	}
	if rate := p.next(queued, lookEvery); rate != leastRate {
		t.Errorf("the limit behind a long queue is %d", rate)
	}
	if rate := p.next(far, calmTime); rate != unlimited {
		t.Errorf("a limit of %d stays", rate)
	}
}
