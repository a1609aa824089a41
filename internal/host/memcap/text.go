package memcap

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// ReleaseText unmaps the program's read-only pages. Starting up touches most of them once; those
// that are needed again come back from the page cache.
func ReleaseText() {
	if status, err := os.ReadFile("/proc/self/status"); err != nil || !strings.Contains(string(status), "TracerPid:\t0\n") {
		return // a debugger would lose its breakpoints
	}
	for _, s := range text() {
		s.advise(unix.MADV_DONTNEED)
	}
}

// span is a range of addresses.
type span struct{ from, to uintptr }

func (s span) advise(advice uintptr) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, s.from, s.to-s.from, advice) // a failure only costs memory
}

// split limits what one page fault maps. The kernel maps the pages around a fault too, 64 KiB to
// 2 MiB, but stops at the end of a mapping. A harmless flag on every second window makes each
// window a mapping.
func (s span) split() {
	window := uintptr(max(16<<10, os.Getpagesize()))
	for at := s.from + window; at < s.to; at += 2 * window {
		span{at, min(at+window, s.to)}.advise(unix.MADV_DONTDUMP)
	}
}

// text returns the program's read-only mappings. The first call splits them.
var text = sync.OnceValue(func() (all []span) {
	program, err := os.Executable()
	if err != nil {
		return nil
	}
	maps, _ := os.ReadFile("/proc/self/smaps") // without it nothing is released
	var s span
	readOnly := false
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(line, " "+program+"\n") {
			var mode string
			_, err := fmt.Sscanf(line, "%x-%x %s", &s.from, &s.to, &mode)
			readOnly = err == nil && !strings.Contains(mode, "w")
		}
		if size, ok := strings.CutPrefix(line, "Anonymous:"); ok {
			// Anonymous pages were relocated, and cannot be read again.
			if readOnly && strings.TrimSpace(size) == "0 kB" {
				s.split()
				all = append(all, s)
			}
			readOnly = false
		}
	}
	return all
})
