package daemon

import (
	"net"
	"os"
	"strings"
)

// NotifyReady tells systemd that the daemon serves.
func NotifyReady() { Notify("READY=1") }

// Notify sends sd_notify(3) assignments to systemd, and reports whether systemd is listening.
func Notify(assignments ...string) bool {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return false
	}
	if path[0] == '@' {
		path = "\x00" + path[1:]
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return false // systemd then reports the missing notification itself
	}
	defer conn.Close()
	_, err = conn.Write([]byte(strings.Join(assignments, "\n")))
	return err == nil
}
