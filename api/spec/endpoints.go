// This file declares the daemon's methods that take or return this package's types.

package spec

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	HostingConsentMethod  endpoint.Method[endpoint.None, AllowedRoles]  = "hosting.consent"
	HostingGatewayMethod  endpoint.Method[GatewayReport, AllowedRoles]  = "hosting.gateway"
	HostingMachinesMethod endpoint.Method[endpoint.None, []Machine]     = "hosting.machines"
	HostingServiceMethod  endpoint.Method[ServiceReport, endpoint.None] = "hosting.service"
	ServiceOwnerMethod    endpoint.Method[string, honeyant.NodeID]      = "service.owner"
)

// These are the parts that sites need of the methods of package setup, which api may not import.
const (
	setupLsMethod    endpoint.Method[endpoint.None, []setupMachine] = "setup.ls"
	setupNamesMethod endpoint.Method[setupMachine, setupFiles]      = "setup.names"
	setupGetMethod   endpoint.Method[setupMachine, setupFiles]      = "setup.get"
)

type setupMachine struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Removed bool   `json:"removed"`
}

type setupFiles struct {
	Files map[string][]byte `json:"files"`
}
