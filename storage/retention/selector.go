package retention

// The time that a point claims does not always select it: a locked bucket is read by the server's
// clock. So lists of points print a Selector, which a person can copy into a command.

import "time"

// Selector is what a restore needs to take exactly one point.
type Selector struct {
	At time.Time `json:"at,omitzero"` // zero: not known
	// Redated is the server's date of the point, if that is not the one of its first upload. A
	// restore from the bucket must then trust the versions up to that time at least.
	Redated time.Time `json:"redated,omitzero"`
}

// ListRequest asks for the kept points.
type ListRequest struct {
	Selectors bool `json:"selectors,omitempty"` // they cost requests to the buckets
}
