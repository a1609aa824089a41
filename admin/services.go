package admin

// ServiceStatus is a directory for which machines run `honeyant run --one`.
type ServiceStatus struct {
	Path    string   `json:"path"`
	Inode   uint64   `json:"inode"`
	State   string   `json:"state"`          // running, starting, stopping, silent, waiting
	Node    string   `json:"node,omitempty"` // that owns the directory
	Name    string   `json:"name,omitempty"` // of that node
	Epoch   uint64   `json:"epoch,omitempty"`
	Here    bool     `json:"here,omitempty"` // that node is the one that was asked
	Standby []string `json:"standby"`        // names of the machines that can take over
}
