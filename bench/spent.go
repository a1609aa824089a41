package bench

import "github.com/honeyant/honeyant/internal/host/proc"

// Spent is what a run took of what a metered machine may be billed for, as the kernel
// counted it.
type Spent struct {
	ReadBytes    int64 `json:"read_bytes"`     // from disks, by the run and its commands
	WriteBytes   int64 `json:"write_bytes"`    // to disks, by the run and its commands
	NetSentBytes int64 `json:"net_sent_bytes"` // out of the machine's interfaces but lo, by whomever
}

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
