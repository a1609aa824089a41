package api

// Status names each fenced process for as long as it lives, because only a restart may help it.

// FencedProcess is a process whose calls on a mount are refused.
type FencedProcess struct {
	Node    string `json:"node"`
	PID     uint32 `json:"pid"` // 0: those that the daemon cannot see
	Command string `json:"command,omitempty"`
	Unit    string `json:"unit,omitempty"` // of systemd
	Path    string `json:"path,omitempty"` // a file that it must close; empty if it has lost a name
}
