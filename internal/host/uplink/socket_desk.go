//go:build !linux || desk

package uplink

import "net"

// Share returns c: a desk has no leases to lose.
func Share(c net.Conn) net.Conn { return c }
