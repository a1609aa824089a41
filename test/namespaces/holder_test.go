package namespaces_test

import (
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// killHolder ends the process that keeps the machine's mounts. It outlives the daemon, but not
// the machine.
func (m *machine) killHolder() {
	m.c.t.Helper()
	const exitTimeoutMillis = 20_000
	entries, err := os.ReadDir("/proc")
	m.c.must(err)
	for _, e := range entries {
		line, _ := os.ReadFile("/proc/" + e.Name() + "/cmdline")
		if !strings.HasSuffix(string(line), "\x00"+m.dir+"\x00hold\x00") {
			continue
		}
		pid, err := strconv.Atoi(e.Name())
		m.c.must(err)
		fd, err := unix.PidfdOpen(pid, 0)
		m.c.must(err)
		m.c.must(unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0))
		for err = unix.EINTR; errors.Is(err, unix.EINTR); {
			_, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, exitTimeoutMillis)
		}
		m.c.must(errors.Join(err, unix.Close(fd)))
	}
}
