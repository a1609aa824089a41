package fuse

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderRolePassesOnlyWhenBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		role := newReaderRole(func() { started.Add(1) })
		request := uint64(0)
		answer := func(what string, passes bool, work func()) {
			t.Helper()
			request++
			role.begin(request)
			work()
			synctest.Wait()
			if kept, n := role.end(request), started.Swap(0); kept == passes || (n == 1) != passes || n > 1 {
				t.Fatalf("%s: kept the role: %v; %d readers started", what, kept, n)
			}
		}
		for range 20 {
			answer("short", false, func() { time.Sleep(stallTime / 3) })
		}
		answer("stalled", true, func() { time.Sleep(2 * stallTime) })
		answer("blocked", true, func() { role.pass(request); time.Sleep(time.Second); role.pass(request) })
		answer("another one blocks", false, func() { role.pass(request - 1) })
		time.Sleep(time.Second)
		answer("stalled after a pause", true, func() { time.Sleep(2 * stallTime) })
	})
}

func TestReaderRoleIsAlertAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		role, request := newReaderRole(func() {}), uint64(0)
		keeps := func(took time.Duration) bool {
			request++
			role.begin(request)
			time.Sleep(took)
			synctest.Wait()
			return role.end(request)
		}
		// The watchdog notices only the longer one.
		for _, first := range []time.Duration{2 * stallTime, calmStallTime} {
			for range calmAfter {
				keeps(time.Microsecond)
			}
			time.Sleep(time.Second)
			if kept := keeps(first); kept != (first < calmStallTime) {
				t.Errorf("a first stall of %v: kept the role: %v", first, kept)
			}
			time.Sleep(calmStallTime)
			if keeps(stallTime) {
				t.Errorf("the stall after one of %v was not noticed", first)
			}
		}
	})
}
