// This file declares the daemon's methods that take or return this package's types.

package copies

import (
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	// ReportMethod is a runner's call to its daemon, which passes it to the leader's AttendMethod.
	ReportMethod endpoint.Method[Report, Order] = "copies.report"
	AttendMethod endpoint.Method[Report, Order] = "copies.attend"
	// DrainMethod is forward.Forwarder.Drain.
	DrainMethod endpoint.Method[forward.Route, int] = "copies.drain"
)
