package api

// PathStatus is how a machine behind NAT and another one reach each other.
type PathStatus struct {
	From string   `json:"from"` // the node behind NAT
	To   string   `json:"to"`
	Kind string   `json:"kind"`          // outbound: From opens all connections; relay; none
	Via  []string `json:"via,omitempty"` // any of these nodes can relay
}
