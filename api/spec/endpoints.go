// This file declares the daemon's methods that take or return this package's types.

package spec

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	HostingConsentMethod  endpoint.Method[endpoint.None, Consent]       = "hosting.consent"
	HostingGatewayMethod  endpoint.Method[GatewayReport, Consent]       = "hosting.gateway"
	HostingMachinesMethod endpoint.Method[endpoint.None, []Machine]     = "hosting.machines"
	HostingServiceMethod  endpoint.Method[ServiceReport, endpoint.None] = "hosting.service"
	ServiceOwnerMethod    endpoint.Method[string, honeyant.NodeID]      = "service.owner"
)
