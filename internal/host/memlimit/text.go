package memlimit

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// ReleaseText unmaps the program's read-only pages. Starting up touches most of them once; those
// that are needed again come back from the page cache. It is for small processes that may wait
// for the disk: the others use LockProgram.
func ReleaseText() {
	if proc.Self.Status().Text("TracerPid") != "0" {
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
	for _, m := range proc.Self.CleanMappings(program) {
		s := span{m[0], m[1]}
		s.split()
		all = append(all, s)
	}
	return all
})
