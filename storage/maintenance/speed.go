package maintenance

import (
	"math"
	"time"
)

const (
	copyEffort  = 16 << 10    // what a copy costs beyond its bytes, in bytes
	speedSample = 64 << 20    // calls end in lumps, so the first few say nothing
	speedMemory = time.Minute // older work counts less and less
)

// effort is the cost of some copies.
func effort(copies, bytes int64) float64 { return float64(bytes + copies*copyEffort) }

// speed measures the effort of a second of work.
type speed struct {
	effort, seconds float64 // of late
	total           float64 // effort
}

func (s *speed) add(effort float64, worked time.Duration) {
	keep := math.Exp(-worked.Seconds() / speedMemory.Seconds())
	s.effort, s.seconds = s.effort*keep+effort, s.seconds*keep+worked.Seconds()
	s.total += effort
}

// fade keeps the speed as a first guess, which a second of work outweighs.
func (s *speed) fade() {
	if s.seconds > 1 {
		s.effort, s.seconds = s.effort/s.seconds, 1
	}
}

// takes returns how long an effort takes with rests at a pace, or 0 if that is not known.
func (s *speed) takes(effort, pace float64) time.Duration {
	if s.effort < 1 || s.total < min(effort/20, speedSample) {
		return 0
	}
	const most = 10 * 365 * 24 * time.Hour
	return time.Duration(min(effort/s.effort*s.seconds*(1+pace)*float64(time.Second), float64(most)))
}
