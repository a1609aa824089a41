package worker

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkEndsADoze(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	for name, work := range map[string]func(){
		"announced": Rouse,
		"measured":  func() { checkDoze(quietTime) },
		"burst": func() {
			for range quietEvents {
				NoteEvent()
			}
		},
	} {
		for range 3 * dozeAfter {
			NoteEvent()
			checkDoze(time.Millisecond)
		}
		idle := runtime.GOMAXPROCS(0)
		if work(); idle != 1 || runtime.GOMAXPROCS(0) != 3 {
			t.Errorf("%s: %d processors when idle, then %d", name, idle, runtime.GOMAXPROCS(0))
		}
	}
}

func TestAlign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for d := time.Duration(0); d < 10*time.Second; d += 130 * time.Millisecond {
			time.Sleep(d)
			got := Align(d)
			at := time.Now().Add(got)
			if d < Pulse && got != d || d >= Pulse && (!at.Equal(at.Round(Pulse)) || (got-d).Abs() > Pulse/2) {
				t.Fatalf("Align(%v) = %v, at %v", d, got, at)
			}
		}
	})
}
