package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestAPermissionThatHasRunOutStaysSo(t *testing.T) {
	for _, d := range []time.Duration{-1e6 * time.Hour, -time.Second, 0, time.Millisecond} {
		p, err := newPermission(in(time.Hour))
		check(t, err)
		if !p.holds() {
			t.Fatal("an hour is over at once")
		}
		p.extend(in(d))
		p.await()
		if p.extend(in(time.Hour)); p.holds() {
			t.Errorf("it holds again after %s", d)
		}
		check(t, p.timer.Close())
		if p.extend(in(time.Hour)); p.holds() {
			t.Error("it holds without its timer")
		}
	}
}

func TestAnExtensionReplacesTheEarlierTime(t *testing.T) {
	p, err := newPermission(in(time.Second))
	check(t, err)
	defer p.timer.Close()
	began := time.Now()
	p.extend(in(time.Hour))
	inTime := time.Since(began) < time.Second/2
	if time.Sleep(time.Second); inTime && !p.holds() {
		t.Error("the first time still counts")
	}
}

func TestAPauseOfTheCallerDoesNotLengthenThePermission(t *testing.T) {
	p, err := newPermission(in(time.Hour))
	check(t, err)
	defer p.timer.Close()
	end := in(50 * time.Millisecond)
	time.Sleep(time.Until(end))
	if p.extend(end); p.holds() {
		t.Error("it holds after its end")
	}
}

func TestTheCommandCannotExtendItsOwnPermission(t *testing.T) {
	s := shell("ls -l /proc/self/fd >>files")
	s.Up, s.Down = "ls -l /proc/self/fd >>files", ""
	ended(t, start(t, s), Outcome{}, "")
	if files := read("files"); !strings.Contains(files, "/lock") || strings.Contains(files, "timerfd") {
		t.Errorf("the hook and the command have:\n%s", files)
	}
}

func TestExtensionsDoNotWakeTheGuard(t *testing.T) {
	p := start(t, shell(family))
	guard := proc.Of(pids(t)[0])
	wakeUps := func() (sum uint64) {
		for _, id := range guard.Threads() {
			sum += guard.Thread(id).Status().Number("voluntary_ctxt_switches", 10)
		}
		return sum
	}
	until(t, "the guard to sleep through extensions", func() bool {
		before := wakeUps()
		for range 10 {
			p.Extend(in(time.Hour))
			time.Sleep(5 * time.Millisecond)
		}
		return before > 0 && wakeUps() == before
	})
}
