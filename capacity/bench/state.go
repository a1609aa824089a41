//go:build linux && !desk

package bench

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// ticks are the seconds that all processors have spent, and what this process and its finished
// children used of them.
type ticks struct {
	total, idle, iowait, steal float64
	own                        float64
}

func readTicks() ticks {
	t := proc.ReadTimes()
	return ticks{(t.Busy + t.Idle + t.IOWait + t.Stolen).Seconds(), t.Idle.Seconds(), t.IOWait.Seconds(), t.Stolen.Seconds(), ownSeconds()}
}

// ownSeconds returns the processor time of this process and of the children it has waited for.
func ownSeconds() float64 {
	sum := 0.0
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		if syscall.Getrusage(who, &u) == nil {
			sum += seconds(u.Utime) + seconds(u.Stime)
		}
	}
	return sum
}

func seconds(t syscall.Timeval) float64 { return float64(t.Sec) + float64(t.Usec)/1e6 }

// since reports what happened between from and t.
func (t ticks) since(from ticks) During {
	total := t.total - from.total
	if total <= 0 {
		return During{}
	}
	pct := func(v float64) float64 { return min(max(100*v/total, 0), 100) }
	idle := (t.idle - from.idle) + (t.iowait - from.iowait)
	steal := t.steal - from.steal
	own := t.own - from.own
	return During{OwnPct: pct(own), StealPct: pct(steal), IOWaitPct: pct(t.iowait - from.iowait), OthersPct: pct(total - idle - steal - own)}
}

// quickState returns the cheap part of a State.
func quickState() State {
	s := State{Time: time.Now().UTC()}
	_, s.MemFree = proc.Memory()
	s.Load1, _ = proc.Load()
	return s
}

// watch looks at the machine for d.
func watch(ctx context.Context, d time.Duration) State {
	before, _ := proc.Stats() // then no process is named
	from, disks, began := readTicks(), proc.DiskTimes(), time.Now()
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	to := readTicks().since(from)
	s := quickState()
	s.BusyPct, s.StealPct, s.IOWaitPct = to.OthersPct, to.StealPct, to.IOWaitPct
	passed := time.Since(began)
	for name, busy := range proc.DiskTimes() {
		if was, ok := disks[name]; ok {
			s.DiskBusy = max(s.DiskBusy, min(100*float64((busy-was).Milliseconds())/float64(passed.Milliseconds()+1), 100))
		}
	}
	best := 0.0
	after, _ := proc.Stats()
	for pid, now := range after {
		used := (float64(now.Used) - float64(before[pid].Used)) * proc.Tick.Seconds()
		if pid == os.Getpid() || used <= best {
			continue
		}
		if share := 100 * used / passed.Seconds(); share >= 1 {
			best, s.TopProcess = used, fmt.Sprintf("%s (%.0f %%)", now.Name, share)
		}
	}
	return s
}

// The bounds beyond which a machine was not idle. Below, the clock ticks of /proc/stat
// are too coarse to tell.
const (
	busyBound  = 10.0 // % of all processors used by others
	stealBound = 2.0  // % of all processors
)

// busy says in words why a State means that the machine was in use; nothing if idle.
func (s State) busy() (why []string) {
	if s.BusyPct > busyBound {
		top := ""
		if s.TopProcess != "" {
			top = ", most of all " + s.TopProcess
		}
		why = append(why, fmt.Sprintf("other programs used %.0f %% of the processors%s", s.BusyPct, top))
	}
	if s.StealPct > stealBound {
		why = append(why, fmt.Sprintf("the host gave %.0f %% of the processor time to others", s.StealPct))
	}
	if s.DiskBusy > 20 {
		why = append(why, fmt.Sprintf("a disk was busy %.0f %% of the time", s.DiskBusy))
	}
	return why
}

// taint says in words what disturbed a measurement.
func (d During) taint() (why []string) {
	if d.OthersPct > busyBound {
		why = append(why, fmt.Sprintf("other programs used %.0f %% of the processors", d.OthersPct))
	}
	if d.StealPct > stealBound {
		why = append(why, fmt.Sprintf("the host gave %.0f %% of the processor time to others", d.StealPct))
	}
	return why
}
