//go:build linux && !desk

package uplink

import (
	"math"
	"time"
)

const (
	// unlimited is the kernel's value for no limit.
	unlimited = -1
	// targetQueue is the delay that the limit aims at. Two renewals must fit in a lease.
	targetQueue = 150 * time.Millisecond
	// ownBytes may wait in the queue on top of that. So a queue that others fill stops no upload.
	ownBytes = 64 << 10
	// leastRate, in bytes a second, lets each socket send its frames within their deadlines.
	leastRate = 16 << 10
	// settleTime is the time in which a queue is brought to its length, and over which speed is
	// averaged.
	settleTime = 400 * time.Millisecond
	// calmTime is how long the queue must be short before the limit is lifted.
	calmTime = 2 * time.Second
)

// load is the sum of a path's sockets.
type load struct {
	arrived, flying int64 // bytes; arrived counts from the last look
	senders         int   // sockets that have more to send
	trip, leastTrip time.Duration
}

// pace works out the limit of a path. It steers by the bytes in flight, because round trips show a
// long queue only when its end has arrived.
type pace struct {
	speed   float64       // bytes that arrive in a second
	age     time.Duration // of that average, up to settleTime
	limited time.Duration // for how much longer
}

// next returns the bytes a second for each socket.
func (p *pace) next(now load, elapsed time.Duration) int {
	p.age = min(p.age+elapsed, settleTime)
	weight := min(1, elapsed.Seconds()/p.age.Seconds())
	p.speed += weight * (float64(now.arrived)/elapsed.Seconds() - p.speed)

	p.limited = max(0, p.limited-elapsed)
	if now.trip-now.leastTrip > targetQueue/2 && now.flying > ownBytes/2 {
		p.limited = calmTime
	}
	if p.limited == 0 {
		return unlimited
	}
	window := p.speed*(now.leastTrip+targetQueue).Seconds() + ownBytes
	total := p.speed + (window-float64(now.flying))/settleTime.Seconds()
	each := total / float64(max(now.senders, 1))
	return int(min(max(each, leastRate), math.MaxInt32))
}
