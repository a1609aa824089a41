//go:build !linux || desk

package rpc

import (
	"net"
	"time"
)

// tuneSocket keeps Go's defaults: a desk only asks short questions, each with a deadline.
func tuneSocket(net.Conn, time.Duration) error { return nil }
