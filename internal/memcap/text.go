package memcap

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseText unmaps the program's read-only pages. Starting up touches most of them once; those
// that are needed again come back from the page cache.
func ReleaseText() {
	program, err := os.Executable()
	if err != nil {
		return
	}
	maps, _ := os.ReadFile("/proc/self/smaps") // without it nothing is released
	var from, to uintptr
	readOnly := false
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(line, " "+program+"\n") {
			var mode string
			_, err := fmt.Sscanf(line, "%x-%x %s", &from, &to, &mode)
			readOnly = err == nil && !strings.Contains(mode, "w")
		}
		if size, ok := strings.CutPrefix(line, "Anonymous:"); ok {
			// Anonymous pages were relocated or have breakpoints, and cannot be read again.
			if readOnly && strings.TrimSpace(size) == "0 kB" {
				_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED)
			}
			readOnly = false
		}
	}
}
