// This file declares the daemon's methods that take or return this package's types.

package forward

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	ServiceAddressMethod endpoint.Method[Route, string]            = "service.address"
	ServiceCopiesMethod  endpoint.Method[string, Targets]          = "service.copies"
	ServiceRoutesMethod  endpoint.Method[endpoint.None, []Listing] = "service.routes"
)
