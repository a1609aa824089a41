//go:build race

package gateway_test

// The race detector makes the server about ten times slower at working through a flood.
func init() { handshakeDeadline *= 10 }
