//go:build linux && !desk

package bench

import "github.com/honeyant/honeyant/internal/host/proc"

// readSpent returns what has been taken so far; nothing where the kernel does not count.
func readSpent() *Spent {
	s := &Spent{}
	s.ReadBytes, s.WriteBytes = proc.Self.DiskBytes()
	s.NetSentBytes, _ = proc.NetBytes(func(name string) bool { return name != "lo" })
	return s
}

// since returns what was taken between from and s.
func (s *Spent) since(from *Spent) *Spent {
	return &Spent{ReadBytes: s.ReadBytes - from.ReadBytes, WriteBytes: s.WriteBytes - from.WriteBytes, NetSentBytes: s.NetSentBytes - from.NetSentBytes}
}
