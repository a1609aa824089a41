package alerts

import (
	"testing"
	"time"
)

// A machine that works at half of its two processors for 30 hours: the day is whole, evenly spaced,
// and no longer than a day.
func TestDayOfAMachine(t *testing.T) {
	var r Recorder
	begin := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	facts := func(d time.Duration) Facts {
		return Facts{CPUs: 2, Busy: d, Memory: 1000, MemoryUsed: 250, Sent: int64(d.Seconds()) * 700, Received: int64(d.Seconds()) * 300, Moved: int64(d.Seconds()) * 50}
	}
	at := time.Duration(0)
	run := func(until time.Duration) {
		for ; at < until; at += 10 * time.Second {
			r.Add(begin.Add(at), facts(at))
		}
	}
	run(3 * time.Minute)
	if n := len(r.Day.CPU); n != 17 || r.Day.Step != 10 {
		t.Errorf("%d steps of %v s after three minutes", n, r.Day.Step)
	}
	run(30 * time.Hour)
	d := &r.Day
	if whole := time.Duration(d.Step*float64(len(d.CPU))) * time.Second; whole < 23*time.Hour || whole > 25*time.Hour {
		t.Errorf("%d steps of %v s are %v", len(d.CPU), d.Step, whole)
	}
	for i := range d.CPU {
		if d.CPU[i] != 50 || d.Memory[i] != 25 || d.Network[i] != 1000 || d.Disk[i] != 50 {
			t.Fatalf("step %d: %v %% of the processors, %v %% of memory, %v and %v bytes a second", i, d.CPU[i], d.Memory[i], d.Network[i], d.Disk[i])
		}
	}

	// The daemon is away for two hours, and reads what it has kept: nothing is known of that time.
	at += 2 * time.Hour
	r = Recorder{Day: r.Day}
	run(at + time.Hour)
	missing := 0
	for _, v := range r.Day.CPU {
		if v < 0 {
			missing++
		}
	}
	if gone := time.Duration(r.Day.Step*float64(missing)) * time.Second; gone < 110*time.Minute || gone > 130*time.Minute {
		t.Errorf("%v are missing, not two hours", gone)
	}
	if last := r.Day.CPU[len(r.Day.CPU)-1]; last != 50 {
		t.Errorf("now %v %%", last)
	}
}
