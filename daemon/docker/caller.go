package docker

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/host/proc"
)

type callerKey struct{}

// withCaller notes which process has opened a connection.
func withCaller(ctx context.Context, c net.Conn) context.Context {
	if socket, ok := c.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { // then the caller is unknown
				if who, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
					ctx = context.WithValue(ctx, callerKey{}, int(who.Pid))
				}
			})
		}
	}
	return ctx
}

// callerOf returns the PID of the engine that makes a call, or 0 if it is unknown.
func callerOf(ctx context.Context) int {
	pid, _ := ctx.Value(callerKey{}).(int)
	return pid
}

// processOf returns the PID and the start time of a live process, which no other has in this boot.
// It returns "" if there is none, with an error if that is not certain.
func processOf(pid int) (string, error) {
	s, err := proc.Of(pid).Stat()
	if err == proc.ErrGone {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return fmt.Sprint(pid, "@", s.Start), nil
}

// hasEnded reports whether a result of processOf is certainly gone.
func hasEnded(process string) bool {
	number, _, _ := strings.Cut(process, "@")
	pid, unknown := strconv.Atoi(number)
	now, err := processOf(pid)
	return unknown == nil && err == nil && now != process
}
