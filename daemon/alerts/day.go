package alerts

import (
	"math"
	"time"
)

// Day is what a machine did in the last 24 hours, in equal steps, the oldest first. Missing values
// are -1.
type Day struct {
	Until   time.Time `json:"until"`
	Step    float64   `json:"step_seconds"`
	CPU     []float64 `json:"cpu_percent"`
	Memory  []float64 `json:"memory_percent"`
	Network []float64 `json:"network_bytes_per_second"` // in and out
	Disk    []float64 `json:"disk_bytes_per_second"`    // read and written
}

// A day begins with short steps, so that there is something to see at once. Each time that the
// steps are used up, two become one.
const (
	firstStep = 10 * time.Second
	lastStep  = 320 * time.Second
	daySteps  = int(24*time.Hour/lastStep) + 1
)

// Recorder keeps the Day of its own machine. It is for one goroutine.
type Recorder struct {
	Day    Day
	before Facts // at the end of the last step
}

// Add takes in what the machine's counters say now, and reports whether a step has ended.
func (r *Recorder) Add(now time.Time, f Facts) bool {
	d := &r.Day
	if d.Step == 0 {
		d.Step = firstStep.Seconds()
	}
	step := time.Duration(d.Step * float64(time.Second))
	passed := now.Sub(d.Until)
	if r.before.CPUs == 0 || passed < 0 { // begun anew, or the clock was set
		for gap := passed; len(d.CPU) > 0 && gap >= step && gap < 24*time.Hour; gap -= step {
			r.append(-1, -1, -1, -1)
		}
		if passed >= 24*time.Hour || passed < 0 {
			*d = Day{Step: firstStep.Seconds()}
		}
		d.Until, r.before = now, f
		return false
	}
	if passed < step-step/20 { // timers are not exact
		return false
	}
	a, seconds := &r.before, passed.Seconds()
	r.append(100*grown(a.Busy, f.Busy).Seconds()/seconds/float64(max(1, f.CPUs)), 100*float64(f.MemoryUsed)/float64(max(1, f.Memory)),
		float64(grown(a.Sent, f.Sent)+grown(a.Received, f.Received))/seconds, float64(grown(a.Moved, f.Moved))/seconds)
	d.Until, r.before = now, f
	return true
}

func (r *Recorder) append(cpu, memory, network, disk float64) {
	d := &r.Day
	all := []*[]float64{&d.CPU, &d.Memory, &d.Network, &d.Disk}
	for i, v := range []float64{min(cpu, 100), memory, math.Round(network), math.Round(disk)} {
		if i < 2 {
			v = math.Round(v*10) / 10
		}
		*all[i] = append(*all[i], v)
	}
	if len(d.CPU) <= daySteps {
		return
	}
	if d.Step >= lastStep.Seconds() {
		for _, s := range all {
			*s = (*s)[1:]
		}
		return
	}
	for _, s := range all {
		*s = halve(*s)
	}
	d.Step *= 2
}

// halve makes one value of two, of an even number of the newest.
func halve(s []float64) (out []float64) {
	for i := len(s) % 2; i < len(s); i += 2 {
		a, b := s[i], s[i+1]
		switch {
		case a < 0:
			out = append(out, b)
		case b < 0:
			out = append(out, a)
		default:
			out = append(out, (a+b)/2)
		}
	}
	return out
}
