//go:build linux && !desk

package bench

import (
	"math"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// clock reports how this machine keeps time: adjtimex(2).
func (s *session) clock() {
	const name = "cpu.clock"
	if !s.wanted(name) {
		return
	}
	var t unix.Timex
	if _, err := unix.Adjtimex(&t); err != nil {
		s.skip(Skip{Name: name, Reason: "adjtimex: " + err.Error()})
		return
	}
	s.derive(name, math.Abs(ppm(int64(t.Freq))), func(r *Result) {
		r.Also = []Also{{"signed", ppm(int64(t.Freq)), "ppm"}, {"synchronised", boolean(t.Status&unix.STA_UNSYNC == 0), "yes=1"}, {"estimated_error", float64(t.Esterror) / 1e3, "ms"}}
		if t.Status&unix.STA_UNSYNC != 0 {
			r.Notes = []string{"the clock is not synchronised (no NTP), so its drift is unknown"}
		}
	})
}

// ppm returns the kernel's unit of frequency, 2^-16 parts per million, in ppm.
func ppm(freq int64) float64 { return float64(freq) / 65536 }

// latestBoot is after how many seconds a start of sshd is no part of booting any more.
const latestBoot = 900

// boot reports how long this machine took from the start of its kernel to its sshd.
func (s *session) boot() {
	const name = "spawn.boot"
	if !s.wanted(name) {
		return
	}
	skip := func(why string) { s.skip(Skip{Name: name, Reason: why}) }
	if s.host.Containerised {
		skip("a container does not boot")
		return
	}
	all, _ := proc.Stats() // then none is found
	at, ok := oldestStart(all, "sshd")
	switch {
	case !ok:
		skip("no sshd runs here (or it is started for each connection)")
	case at > latestBoot:
		skip("sshd was started " + strconv.Itoa(int(at/60)) + " minutes after the boot: that is not how long booting takes")
	default:
		s.derive(name, at, nil)
	}
}

// oldestStart returns when the oldest process of that name began, in seconds after the boot.
func oldestStart(all map[int]proc.Stat, name string) (seconds float64, found bool) {
	for _, s := range all {
		if at := float64(s.Start) / float64(time.Second/proc.Tick); s.Name == name && (!found || at < seconds) {
			seconds, found = at, true
		}
	}
	return seconds, found
}
