// This file limits each service's use of the reserve: it must leave as much as it has taken. So the
// first gets half, and none needs to know of the others.

package placement

import (
	"math"
	"time"
)

const (
	// halfLife is about how long overwritten bytes keep their room in a full colony.
	halfLife = 10 * time.Second
	// However fast a service overwrites, it need leave only one part in busyPart of the reserve.
	busyPart = 4
)

// ReserveUse is what one service has taken on this machine.
type ReserveUse struct {
	grown   int64
	written int64 // lately, as of at
	at      time.Time
}

// Add counts a write of n bytes, of which growth are no overwrite.
func (u *ReserveUse) Add(n, growth int64, now time.Time) {
	u.grown += growth
	u.written = u.lately(now) + n
	u.at = now
}

// Limit takes how much is missing from the reserve. The service cannot hold more than that, so this
// forgets what it has deleted, and what it wrote while there was room.
func (u *ReserveUse) Limit(missing int64) { u.grown = min(u.grown, max(0, missing)) }

// Leaves returns how much of a reserve of that size a write must leave free.
func (u *ReserveUse) Leaves(size int64, grows bool, now time.Time) int64 {
	busy := min(u.lately(now), size/busyPart)
	if grows {
		return max(busy, u.grown)
	}
	return busy
}

func (u *ReserveUse) lately(now time.Time) int64 {
	return int64(float64(u.written) * math.Exp2(-now.Sub(u.at).Seconds()/halfLife.Seconds()))
}
